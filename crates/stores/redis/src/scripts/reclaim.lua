-- KEYS: K M L W H.  ARGV: claim, ttl, fence, the end of the quarantine, tail, units, limit.
-- Restores a hold that the server lost. Returns 1 if the claim holds, else 0.
spare_memory()
now = micros()
look(value_of(K))
save()
local meta = read_meta()
last = last_fence(meta)
local claim, ttl, ours = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local entry = {
  expiry = ms + ttl, ttl = ttl, units = tonumber(ARGV[6]), limit = tonumber(ARGV[7]),
  fence = 0, since = 0, tail = ARGV[5], is_new = true,
}
local known = standing(claim)
if known and known.fence > 0 and known.units > entry.units then
  -- Stale data may include units that the hold has since returned.
  units, changed = units - known.units + entry.units, true
  known.units = entry.units
  write(claim, known)
  save()
end
if value == claim or known and known.fence > 0 then
  -- Stale data may still have the claim's short lease as a waiter.
  if ms < tonumber(ARGV[4]) then
    if known then refresh(claim, known, ttl) else redis.call('PEXPIRE', K, ARGV[2]) end
    save()
  end
  return 1
end
-- After the quarantine, another client may have held the lock in the meantime.
if not last or ms >= tonumber(ARGV[4]) then return 0 end
-- If two holds conflict, the earlier one ended before the later one began. It is only here because
-- its owner restored it without knowing that, or because the data is stale. The later hold
-- therefore wins, whichever was restored first.
if value and not limit then
  local holder, _, fence, session = holder_in(meta)
  if value ~= holder or tonumber(fence) >= ours then return 0 end
  wake(session, 'lost ' .. holder)
  value = false
elseif limit and not fits(entry) then
  local ended = {}
  for _, other in ipairs(redis.call('ZRANGE', H, 0, -1)) do
    local hold = entry_of(other)
    if not hold or hold.units + entry.units > math.min(hold.limit, entry.limit) then
      if hold and hold.fence > ours then return 0 end
      ended[#ended + 1] = other
    end
  end
  -- Keep all other holds, even above the limit, because there is no way to tell which ones ended.
  for _, other in ipairs(ended) do
    local hold = entry_of(other)
    drop(other, hold)
    if hold then wake(session_in(hold.tail), 'lost ' .. other) end
  end
end
drop(claim, known)
-- The server may also have lost fencing tokens, which were all below this time.
last = math.max(last, tonumber(ARGV[4]) * 1000)
if entry.limit > 1 then
  -- Holders precede the waiters.
  local first = redis.call('ZRANGE', L, 0, 0, 'WITHSCORES')[2] or now
  redis.call('ZADD', L, int(first - 1), claim)
end
grant(claim, entry, ours)
if limit then keep_line(ttl) end
save()
return 1

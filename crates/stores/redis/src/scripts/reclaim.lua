-- KEYS: K M L W H.  ARGV: claim, ttl, fence, the end of the quarantine, tail, units, limit.
-- Puts back a hold that the server forgot. Returns 1 if the claim holds now, else 0.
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
  -- Old data may have units that the hold gave back since.
  units, changed = units - known.units + entry.units, true
  known.units = entry.units
  write(claim, known)
  save()
end
if value == claim or known and known.fence > 0 then
  -- Old data may have the short lease of the wait.
  if ms < tonumber(ARGV[4]) then
    if known then refresh(claim, known, ttl) else redis.call('PEXPIRE', K, ttl) end
    save()
  end
  return 1
end
-- After the quarantine, somebody else may have held meanwhile.
if not last or ms >= tonumber(ARGV[4]) then return 0 end
-- Of two holds that exclude each other, the earlier one had ended before the later one began. It is
-- here if its owner had not heard of the end and put it back, or if the data is old. So the later
-- hold stays, whichever came back first.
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
  -- Other holds stay, even if there is no room for all of them. Some may have ended, but nobody
  -- knows which holds these are.
  for _, other in ipairs(ended) do
    local hold = entry_of(other)
    drop(other, hold)
    if hold then wake(session_in(hold.tail), 'lost ' .. other) end
  end
end
drop(claim, known)
-- The server may have forgotten fences as well. They were smaller than this time.
last = math.max(last, tonumber(ARGV[4]) * 1000)
if entry.limit > 1 then
  -- Holds stand before the waiting claims.
  local first = redis.call('ZRANGE', L, 0, 0, 'WITHSCORES')[2] or now
  redis.call('ZADD', L, first - 1, claim)
end
grant(claim, entry, ours)
if limit then keep_line(ttl) end
save()
return 1

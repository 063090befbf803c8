local K, V, W = KEYS[1], KEYS[2], KEYS[3]
local claim, how, by = ARGV[1], ARGV[2], ARGV[3] -- by this session, or by this attempt
local holder, _, owner = holder_in(present(record))
local known = holder == claim

-- Tells the first waiting claim that K is free, and keeps K for this claim. Otherwise the process
-- that had K would take K again, because the request of its next task arrives right after the
-- release. If the process of the first claim is gone, no client receives the message, and the next
-- claim is told. Only one claim is told, because all claims at once would split the vote.
local function free()
  for _ = 1, 64 do
    local first = redis.call('ZPOPMIN', W)[1]
    if not first then break end
    local waits, told_by = string.match(first, '^(%x+) (%S+)$')
    local ended = record and attempt_in(record) or ''
    if waits and redis.call('PUBLISH', 'leasehold:wake:' .. told_by, 'free ' .. waits .. ' ' .. ended) > 0 then
      redis.call('SET', K, KEPT .. waits, 'PX', KEPT_FOR)
      return
    end
  end
  redis.call('DEL', K)
end

-- A holder may stand in W, too: a renewal restored its token while it waited at this server.
if how == 'leave' then redis.call('ZREM', W, claim .. ' ' .. by) end
if not held then
  -- This claim may be the one that was told that K is free. The next claim must be told then.
  if how == 'leave' and (there[1] == KEPT .. claim or redis.call('EXISTS', K) == 0) then free() end
  return 0
end
-- The data of an application may look like a claim. It is not a hold.
if how == 'revoke' and not known then return 0 end
if how == 'give back' and known and attempt_in(record) > by then return 0 end
-- After a try without a majority, the other claims of the same time ask again by themselves.
if how == 'give back' then redis.call('DEL', K) else free() end
if how == 'revoke' then redis.call('PUBLISH', 'leasehold:wake:' .. owner, 'lost ' .. claim) end
return 1

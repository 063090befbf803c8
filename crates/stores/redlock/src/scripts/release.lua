-- KEYS: K V W, and optionally the tombstone for a request that may still arrive.
-- ARGV: claim, then 'leave' and the session, 'give back' and the attempt, 'revoke' and '', or
--   'bury' and ''.
-- Returns 1 if the claim had the vote. 'give back' only ends a tenure from the same or an earlier
-- attempt. 'bury' only writes the tombstone.
if KEYS[4] then
  -- An out-of-memory server only checks a script's first write, and this one allocates nothing.
  redis.call('DEL', KEYS[4])
  redis.call('SET', KEYS[4], '', 'PX', 3600000)
  if ARGV[2] == 'bury' then return 0 end
end
local there = redis.call('MGET', KEYS[1], KEYS[2])
local held, record = there[1] == ARGV[1], there[2]
-- Uncontended fast path.
if held and ARGV[2] == 'leave' and record and string.sub(record, 17, 19) == ' 1-' then
  redis.call('DEL', KEYS[1])
  return 1
end

-- KEYS: K V W.
-- ARGV: claim, then 'leave' and the session, 'give back' and the attempt, or 'revoke' and ''.
-- Returns 1 if the claim was there. 'give back' ends only a tenure of the same attempt or an
-- earlier one.
local there = redis.call('MGET', KEYS[1], KEYS[2])
local held, record = there[1] == ARGV[1], there[2]
-- The fast path without contention.
if held and ARGV[2] == 'leave' and record and string.sub(record, 17, 19) == ' 1-' then
  redis.call('DEL', KEYS[1])
  return 1
end

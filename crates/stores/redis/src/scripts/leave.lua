-- KEYS: K M L W H.  ARGV: claim.
-- Returns 'released', 'withdrawn' or 'gone', wrapped by settled().
local there = redis.call('MGET', KEYS[1], KEYS[2])
local released = there[1] == ARGV[1]
if released then
  redis.call('DEL', KEYS[1])
  -- Fast path for an uncontended mutex.
  if there[2] and string.sub(there[2], 1, 2) == '1-' then return 'released' end
end

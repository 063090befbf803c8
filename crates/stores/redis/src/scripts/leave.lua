-- KEYS: K M L W H.  ARGV: claim.
-- Returns 'released', 'withdrawn' or 'gone', wrapped by settled().
local there = redis.pcall('MGET', KEYS[1], KEYS[2])
-- The ACL that 2145e984 required lacks MGET, and its users must still be able to release locks.
if there.err then there = {redis.pcall('GET', KEYS[1]), redis.call('GET', KEYS[2])} end
local released = there[1] == ARGV[1]
if released then
  redis.call('DEL', KEYS[1])
  -- Fast path for an uncontended mutex.
  if there[2] and string.sub(there[2], 1, 2) == '1-' then return 'released' end
end

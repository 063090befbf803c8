-- KEYS: K M L W H.  ARGV: claim.
-- Returns 'released', 'withdrawn' or 'gone', as settled() gives it.
local there = redis.pcall('MGET', KEYS[1], KEYS[2])
-- The access list that 2145e984 asked for has no MGET. Its users get locks, and must release them.
if there.err then there = {redis.pcall('GET', KEYS[1]), redis.call('GET', KEYS[2])} end
local released = there[1] == ARGV[1]
if released then
  redis.call('DEL', KEYS[1])
  -- The fast path for a mutex without contention.
  if there[2] and string.sub(there[2], 1, 2) == '1-' then return 'released' end
end

-- KEYS: K M L W H D, and the claim's tombstone.
-- ARGV: claim, then 'any', or 'waiter' to spare a holder.
-- Returns the claim's session, or '' if it was not found, wrapped by settled().
local claim = ARGV[1]
spare_memory()
now = micros()
local failed = look()
if failed then return failed end
if ARGV[2] == 'waiter' and holds(claim) then return settled('') end
local found = holds_mutex(claim) and hold
if found then
  vacate()
else
  found = standing(claim)
  drop(claim, found)
end
-- The holder may not hear of this in time, and must not restore its hold after a restart.
if found and found.fence ~= 0 and not is_freeze(found.tail) then
  redis.call('SET', KEYS[7], '', 'PX', int(found.ttl))
end
return settled(found and wake(found.tail, 'lost ' .. claim) or '')

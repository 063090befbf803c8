-- KEYS: K V.  ARGV: claim, fence.
-- Raises the counter to the fencing token, or above the numbers that the tenure has reserved.
-- Returns the counter, or '' if the claim does not have the vote.
local V, fence = KEYS[2], tonumber(ARGV[2])
local record, last, counter, ttl = tenure_of(ARGV[1], KEYS[1], V)
if not record then return '' end
if counter < fence then
  counter = math.max(fence, last + 1)
  keep(V, with_numbers(record, counter, counter), micros(), counter, ttl)
end
return whole(counter)

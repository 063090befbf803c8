-- KEYS: K V.  ARGV: claim, first, last, how far ahead of the clock a number may be.
-- Reserves the fencing tokens from first to last, if the claim has the vote and no tenure has used
-- any of them. Returns 1 on success.
local V, first, last, now = KEYS[2], tonumber(ARGV[2]), tonumber(ARGV[3]), micros()
local record, before, counter, ttl = tenure_of(ARGV[1], KEYS[1], V)
if not record or before >= first or last > now + tonumber(ARGV[4]) then return 0 end
keep(V, with_numbers(record, last, counter), now, last, ttl)
return 1

-- KEYS: K M L W H D.  ARGV: claim, count, then the quarantine's end and length, or 0 and 0.
-- Reserves up to `count` fencing tokens for a hold. Returns {the first token, the count}, or '' if
-- the claim does not hold or no token is available.
--
-- A server that loses its data continues from its clock, so only tokens between the last one and
-- the clock are available. The exception is a restored hold, whose last token is the end of the
-- quarantine. It gets one more second's worth, but none past the end of a quarantine that would
-- start now.
local count = tonumber(ARGV[2])
now = micros()
if look() then return '' end
local top, reserved = now, ''
if last >= now then top = math.min(ARGV[3] * 1000 + 1000000, now + ARGV[4] * 1000, last + count) end
local first = math.max(last + 1, top - count + 1)
if holds(ARGV[1]) and first <= top then
  redis.call('ZADD', D, 'GT', int(top), '')
  last, changed, reserved = top, true, {whole(first), top - first + 1}
end
save()
return reserved

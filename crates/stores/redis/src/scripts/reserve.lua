-- KEYS: K M L W H.  ARGV: claim, count, then the quarantine's end and length, or 0 and 0.
-- Reserves up to `count` fencing tokens for a hold. Returns {the first token, the count}, or '' if
-- the claim does not hold or no token is available.
--
-- A server that loses M continues from its clock, so only tokens between the last one and the clock
-- are available. The exception is a restored hold, whose last token is the end of the quarantine.
-- It gets one more second's worth, but none past the end of a quarantine that would start now.
local claim, count = ARGV[1], tonumber(ARGV[2])
now = micros()
parse(value_of(K))
local meta = read_meta()
last = last_fence(meta)
local entry = value ~= claim and standing(claim)
if not meta or not last or value ~= claim and not (entry and entry.fence > 0) then return '' end
local top = now
if last >= now then top = math.min(ARGV[3] * 1000 + 1000000, now + ARGV[4] * 1000, last + count) end
local first = math.max(last + 1, top - count + 1)
if first > top then return '' end
redis.call('SET', M, string.sub(meta, 1, 3) .. whole(top) .. string.sub(meta, 20), 'KEEPTTL')
return {whole(first), top - first + 1}

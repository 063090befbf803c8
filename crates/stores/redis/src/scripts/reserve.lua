-- KEYS: K M L W H.  ARGV: claim, count; during a quarantine its end and the grace, else 0 and 0.
-- Reserves up to `count` fences for a hold. Returns {the first of them, their number}, or '' if the
-- claim does not hold or no fence is left.
--
-- A server that forgets M goes on from its clock. So the fences are those between the last fence
-- and the clock, and never ahead of it. A hold that was put back has its last fence at the end of
-- the quarantine. It gets a second's worth more, but none beyond the end of a quarantine that began
-- now.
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

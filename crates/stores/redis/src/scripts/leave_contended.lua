-- Nobody is in line. This happens if M was deleted, and for a while after the last claim left the
-- line.
if redis.call('EXISTS', L) == 0 then return released and 'released' or 'gone' end
now = micros()
look(value_of(K))
local claim, found = ARGV[1], released and 'released' or 'gone'
local entry = standing(claim)
if entry then found = entry.fence > 0 and 'released' or 'withdrawn' end
drop(claim, entry)
return settled(found)

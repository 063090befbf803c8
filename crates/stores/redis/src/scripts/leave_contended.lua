-- Nobody is in line. This happens if M was deleted, and for a while after the last claim left the
-- line.
if redis.call('EXISTS', L) == 0 then return released and 'released' or 'gone' end
now = micros()
if released then
  -- The hand-off of a mutex: K is free, M was read, and its holder does not stand in line.
  look(false)
  last = there[2] and last_fence(present(there[2]))
  return settled('released')
end
look(value_of(K))
local claim, found = ARGV[1], 'gone'
local entry = standing(claim)
if entry then found = entry.fence > 0 and 'released' or 'withdrawn' end
drop(claim, entry)
return settled(found)

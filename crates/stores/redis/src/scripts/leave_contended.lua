-- The queue can be empty here if M was deleted, or for a while after the last waiter left.
if redis.call('EXISTS', L) == 0 then return released and 'released' or 'gone' end
now = micros()
if released then
  -- Mutex handoff: K is free, M has been read, and the holder is not queued.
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

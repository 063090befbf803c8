-- KEYS: K M L W H D.  ARGV: claim.
-- Returns 'released', 'withdrawn' or 'gone', wrapped by settled().
now = micros()
spare_memory()
local failed = look()
if failed then return failed end
local claim, found = ARGV[1], 'gone'
if holds_mutex(claim) then
  vacate()
  found = 'released'
elseif meta then
  local entry = standing(claim)
  if entry then found = entry.fence > 0 and 'released' or 'withdrawn' end
  drop(claim, entry)
end
return settled(found)

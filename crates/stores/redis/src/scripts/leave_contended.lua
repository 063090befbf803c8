now = micros()
spare_memory()
local failed = look()
if failed then return failed end
local claim, found = string.sub(ARGV[1], -32), 'gone'
if holds_mutex(claim) then
  vacate()
  found = 'released'
elseif meta then
  local entry = standing(claim)
  if entry then found = entry.fence > 0 and 'released' or 'withdrawn' end
  drop(claim, entry)
end
return settled(found)

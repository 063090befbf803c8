-- KEYS: K M L W H D.  ARGV: claim, units, tail.
-- Returns 'held' or 'gone', wrapped by settled().
local claim, tail = ARGV[1], ARGV[3]
-- A holder must be able to return units even if the server is out of memory.
spare_memory()
now = micros()
local failed = look()
if failed then return failed end
if not holds(claim) then return settled('gone') end
if hold then
  hold.tail = tail
else
  local entry = entry_of(claim)
  local fewer = math.min(entry.units, tonumber(ARGV[2]))
  units = units - entry.units + fewer
  entry.units, entry.tail = fewer, tail
  write(claim, entry)
end
changed = true
return settled('held')

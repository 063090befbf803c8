-- KEYS: K M L W H.  ARGV: claim, units, tail.
-- Returns 'held' or 'gone', wrapped by settled().
local claim, tail = ARGV[1], ARGV[3]
-- A holder must be able to return units even if the server is out of memory.
spare_memory()
now = micros()
look(value_of(K))
if value == claim then
  -- If M was deleted, there is no note left to update.
  local meta = read_meta()
  if holder_in(meta) == claim then
    local before = string.match(meta, '^%S+ %d+ %d+ %d+ %d+ %x+ ')
    redis.call('SET', M, before .. tail, 'KEEPTTL')
  end
  return 'held'
end
local entry = standing(claim)
local holds = entry and entry.fence > 0
if holds then
  local fewer = math.min(entry.units, tonumber(ARGV[2]))
  units, changed = units - entry.units + fewer, true
  entry.units, entry.tail = fewer, tail
  write(claim, entry)
end
return settled(holds and 'held' or 'gone')

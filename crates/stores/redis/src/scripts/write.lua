-- KEYS: K M L W H, R as in read.lua, and V as in record.lua.
-- ARGV: bytes, milliseconds to keep them, 'version' and sixteen digits or '', or 'held' and a
-- claim.
-- Returns 1 if the condition is true and R was written, else 0.
now = micros()
if ARGV[3] == 'held' then
  parse(value_of(K))
  local entry = value ~= ARGV[4] and standing(ARGV[4])
  if value ~= ARGV[4] and not (entry and entry.fence > 0) then return 0 end
  -- A holder must be able to record the end of its work even if the server's memory is full.
  spare_memory()
elseif string.sub(redis.call('GET', KEYS[6]) or '', 1, 16) ~= ARGV[4] then
  return 0
end
return put(KEYS[6], KEYS[7], ARGV[1], ARGV[2]) or 1

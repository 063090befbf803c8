-- KEYS: K M L W H, R as in read.lua, and V as in record.lua.
-- ARGV: bytes, milliseconds to keep them, 'version' and sixteen digits or '', or 'held' and a
-- claim.
-- Returns 1 if the condition is true and R was written, else 0.

-- Whether the write would take memory that locks need. A history leaves a quarter of `maxmemory` to
-- them. It may still grow by 64 bytes, for the end of a hold.
local function must_yield()
  local name = KEYS[6]
  if not (string.find(name, 'leasehold:history:', 1, true)
      or string.find(name, 'leasehold:experience:', 1, true)) then return false end
  local old = redis.call('GET', name)
  if old and #ARGV[1] <= #old - 16 + 64 then return false end
  -- The user may have no right to INFO. Redis 7 tells this without an entry in its ACL LOG.
  local can_tell, may = pcall(redis.acl_check_cmd, 'INFO', 'memory')
  if can_tell and not may then return false end
  local memory = redis.pcall('INFO', 'memory')
  if type(memory) ~= 'string' then return false end
  local most = tonumber(string.match(memory, '\nmaxmemory:(%d+)')) or 0
  return most > 0 and (tonumber(string.match(memory, '\nused_memory:(%d+)')) or 0) > most * 0.75
end

now = micros()
if ARGV[3] == 'held' then
  parse(value_of(K))
  local entry = value ~= ARGV[4] and standing(ARGV[4])
  if value ~= ARGV[4] and not (entry and entry.fence > 0) then return 0 end
  -- A holder must be able to record the end of its work even if the server's memory is full.
  spare_memory()
elseif string.sub(redis.call('GET', KEYS[6]) or '', 1, 16) ~= ARGV[4] then
  return 0
elseif must_yield() then
  return redis.error_reply('OOM the history leaves the rest of the memory to locks')
end
return put(KEYS[6], KEYS[7], ARGV[1], ARGV[2]) or 1

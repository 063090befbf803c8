-- KEYS: K M L W H, R as in read.lua, and V as in record.lua.
-- ARGV: the data, its TTL in milliseconds, then 'version' and sixteen digits or '', or 'held' and a
--   claim.
-- Returns 1 if the condition was met and R was written, else 0.

-- Whether the write would use memory that locks need. Histories leave a quarter of `maxmemory`
-- free, but may still grow by 64 bytes to record the end of a hold.
local function must_yield()
  local name = KEYS[6]
  if not (string.find(name, 'leasehold:history:', 1, true)
      or string.find(name, 'leasehold:experience:', 1, true)) then return false end
  local old = redis.call('GET', name)
  if old and #ARGV[1] <= #old - 16 + 64 then return false end
  -- The user may not be allowed to run INFO. On Redis 7, this check avoids an ACL LOG entry.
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
  -- A holder must be able to record its result even if the server is out of memory.
  spare_memory()
elseif string.sub(redis.call('GET', KEYS[6]) or '', 1, 16) ~= ARGV[4] then
  return 0
elseif must_yield() then
  return redis.error_reply('OOM the history leaves the rest of the memory to locks')
end
return put(KEYS[6], KEYS[7], ARGV[1], ARGV[2]) or 1

-- KEYS: K M L W H D, then R and V as in record.lua.
-- ARGV: the data, how many milliseconds to keep it, 'ttl' if it may be evicted or else '', then
--   'version' and sixteen digits or '', or 'held' and a claim.
-- Returns 1 if the condition was met and R was written, else 0.
local R, V = KEYS[7], KEYS[8]
now = micros()
local old = record_in(R, D)

-- Whether the write would use memory that locks need. Histories leave a quarter of `maxmemory`
-- free, but may still grow by 64 bytes to record the end of a hold.
local function must_yield()
  if not (string.find(R, 'leasehold:history:', 1, true)
      or string.find(R, 'leasehold:experience:', 1, true)) then return false end
  if old and #ARGV[1] <= #old - 16 + 64 then return false end
  -- The user may not be allowed to run INFO. On Redis 7, this check avoids an ACL LOG entry.
  local can_tell, may = pcall(redis.acl_check_cmd, 'INFO', 'memory')
  if can_tell and not may then return false end
  local memory = redis.pcall('INFO', 'memory')
  if type(memory) ~= 'string' then return false end
  local most = tonumber(string.match(memory, '\nmaxmemory:(%d+)')) or 0
  return most > 0 and (tonumber(string.match(memory, '\nused_memory:(%d+)')) or 0) > most * 0.75
end

if ARGV[4] == 'held' then
  if read() or not holds(ARGV[5]) then return 0 end
  -- A holder must be able to record its result even if the server is out of memory.
  spare_memory()
elseif string.sub(old or '', 1, 16) ~= ARGV[5] then
  return 0
elseif must_yield() then
  return redis.error_reply('OOM the history leaves the rest of the memory to locks')
end
return put(R, V, ARGV[3] ~= 'ttl' and D, old, ARGV[1], ARGV[2]) or 1

-- KEYS: K M L W H, R as in read.lua, and V as in record.lua.
-- ARGV: the data, its TTL in milliseconds, a mutex's claim.
-- Writes R and releases the hold. Only R remains, because there may be millions of such keys.
-- Returns 'sealed' or 'gone', wrapped by settled().
local R, V = KEYS[6], KEYS[7]
if value_of(K) ~= ARGV[3] then
  -- This may be a retry after a lost reply.
  local record = redis.call('GET', R) or ''
  if string.sub(record, 17) ~= ARGV[1] then return 'gone' end
  -- WAIT only covers its own connection's writes, so write the record again.
  spare_memory()
  redis.call('SET', R, record, 'KEEPTTL')
  return 'sealed'
end
now = micros()
spare_memory()
if redis.call('EXISTS', V) == 0 then
  redis.call('SET', R, whole(now) .. ARGV[1], 'PX', ARGV[2])
else
  local failed = put(R, V, ARGV[1], ARGV[2])
  if failed then return failed end
end
redis.call('DEL', K)
last = last_fence(read_meta())
if last and last < now and redis.call('EXISTS', L) == 0 then
  redis.call('DEL', M)
  return 'sealed'
end
look(false)
return settled('sealed')

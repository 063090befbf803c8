-- KEYS: the server's life, and its last promotion.
-- ARGV: the quarantine's length in milliseconds; 1 if no other process can have served this
--   client's address since this process started, else 0.
-- Returns the remaining quarantine, its end and the life's start, all in milliseconds; then the
-- run_id and the replication id (`history`).
--
-- The life is "run_id began length": the server process, the time of its first client, and the
-- longest quarantine that a client requested. A new life starts if the run_id differs, or if the process
-- has been a replica in the meantime and so lost the grants that its primary lacked.
--
-- The replication id changes with every restart and promotion, and on some harmless occasions.
local server, replication = redis.call('INFO', 'server'), redis.call('INFO', 'replication')
local process = string.match(server, 'run_id:(%x+)')
if not process then return redis.error_reply('NORUNID the server hides it') end
local history = string.match(replication, 'master_replid:(%x+)') or process
-- The replication id before the last promotion. It is zero if there was none, and is reset later.
local promotion = string.match(replication, 'master_replid2:0*([1-9a-f]%x*)') or '0'
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local life, seen = redis.call('GET', KEYS[1]) or '', redis.call('GET', KEYS[2])
local known, began, length = string.match(life, '^(%x+) (%d+) (%d+)$')
began, length = tonumber(began), math.max(tonumber(length or 0), tonumber(ARGV[1]))
local was_replica = seen and promotion ~= '0' and promotion ~= seen
-- A start in the future means that the clock was set back, so the elapsed time is unknown.
if known ~= process or was_replica or began > now then began = now end
local new = string.format('%s %.0f %.0f', process, began, length)
if new ~= life or promotion ~= seen then
  -- An out-of-memory server only checks a script's first write, and this one allocates nothing.
  redis.call('DEL', KEYS[1])
  redis.call('SET', KEYS[1], new)
  redis.call('SET', KEYS[2], promotion)
end

-- Whether this process has kept every write since it started.
local function forgot_nothing()
  local called = redis.call('INFO', 'commandstats')
  for _, command in ipairs({'flush', 'swapdb', 'debug', 'replicaof', 'slaveof', 'failover', 'config|resetstat'}) do
    if string.find(called, 'cmdstat_' .. command, 1, true) then return false end
  end
  return promotion == '0' and string.find(redis.call('INFO', 'stats'), '\nevicted_keys:0\r', 1, true)
end

-- The quarantine starts at a time after which no lost lease can have been granted.
local from = began
if ARGV[2] == '1' and began + length > now and forgot_nothing() then
  -- The uptime is a difference of whole seconds, and starts just before the server listens.
  local uptime = tonumber(string.match(server, 'uptime_in_seconds:(%d+)') or 0) - 2
  from = math.min(began, now - uptime * 1000)
end
return {math.max(0, from + length - now), from + length, began, process, history}

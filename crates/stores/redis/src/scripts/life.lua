-- KEYS: the life of the server, and its last promotion.
-- ARGV: the grace in milliseconds; 1 if no other process can have served this client's address
-- since this process started, else 0.
-- Returns how long the server grants nothing new, when that ends, and when the life began, all in
-- milliseconds; then the process, and its history.
--
-- The life is "run_id began grace": the process that serves, the time of its first client, and the
-- longest grace that a client asked for. A process with another run_id has no life yet. Neither has
-- a process that was a replica meanwhile: it has lost the grants that its primary did not have.
--
-- The history changes with each start and each promotion, and at some harmless moments.
local server, replication = redis.call('INFO', 'server'), redis.call('INFO', 'replication')
local process = string.match(server, 'run_id:(%x+)')
if not process then return redis.error_reply('NORUNID the server hides it') end
local history = string.match(replication, 'master_replid:(%x+)') or process
-- The history before the last promotion. It is zero without a promotion, and again some time later.
local promotion = string.match(replication, 'master_replid2:0*([1-9a-f]%x*)') or '0'
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local life, seen = redis.call('GET', KEYS[1]) or '', redis.call('GET', KEYS[2])
local known, began, grace = string.match(life, '^(%x+) (%d+) (%d+)$')
began, grace = tonumber(began), math.max(tonumber(grace or 0), tonumber(ARGV[1]))
local was_replica = seen and promotion ~= '0' and promotion ~= seen
-- A beginning in the future means that the clock was set back. Then nobody knows how much time has
-- passed.
if known ~= process or was_replica or began > now then began = now end
local new = string.format('%s %.0f %.0f', process, began, grace)
if new ~= life or promotion ~= seen then
  -- A full server refuses only the first write of a script, and this one needs no memory.
  redis.call('DEL', KEYS[1])
  redis.call('SET', KEYS[1], new)
  redis.call('SET', KEYS[2], promotion)
end

-- Whether this process has kept all that it was told since its start.
local function forgot_nothing()
  local called = redis.call('INFO', 'commandstats')
  for _, command in ipairs({'flush', 'swapdb', 'debug', 'replicaof', 'slaveof', 'failover', 'config|resetstat'}) do
    if string.find(called, 'cmdstat_' .. command, 1, true) then return false end
  end
  return promotion == '0' and string.find(redis.call('INFO', 'stats'), '\nevicted_keys:0\r', 1, true)
end

-- The quarantine counts from a time after which no forgotten lease can have been granted.
local from = began
if ARGV[2] == '1' and began + grace > now and forgot_nothing() then
  -- The uptime is a difference of whole seconds, and begins a moment before the server listens.
  local uptime = tonumber(string.match(server, 'uptime_in_seconds:(%d+)') or 0) - 2
  from = math.min(began, now - uptime * 1000)
end
return {math.max(0, from + grace - now), from + grace, began, process, history}

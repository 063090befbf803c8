-- KEYS: the server's life, its last promotion, its last epoch, and its pulse.
-- ARGV: the quarantine's length in milliseconds; 'brief' or 'strict'; the epoch in which the sentinels
-- made this server the primary, or 0; then 'read', or one of:
--   'local' if no other process can have served this client's address since this process started
--   'extend' to prolong a brief quarantine, because the client has more holds to restore
--   'replace', a life and a new name, from a client that may not run INFO (life.rs)
-- Returns the remaining quarantine, its end and the life's start, all in milliseconds; then the
-- process, the replication id (`history`, or '' without INFO), and the life itself.
--
-- The life is "process began length": the server's run_id, the time of its first client, and the
-- longest quarantine that a client requested. An extended quarantine's end may follow. A new life
-- starts if the run_id differs, or if the process has been a replica in the meantime and so lost the
-- grants that its primary lacked. It also starts with a new epoch, because the sentinels can return to
-- an old primary before they have made it a replica.
--
-- The replication id changes with every restart and promotion, and on some harmless occasions.
local MIN_STALL, MAX_STALL = 600, 30000 -- milliseconds
local is_brief, epoch, action = ARGV[2] == 'brief', tonumber(ARGV[3]), ARGV[4]

local function info(section)
  if not is_brief then return redis.call('INFO', section) end
  -- On Redis 7, this check avoids an ACL LOG entry.
  local can_tell, may = pcall(redis.acl_check_cmd, 'INFO', section)
  local text = (may or not can_tell) and redis.pcall('INFO', section)
  return type(text) == 'string' and text or ''
end

local server = info('server')
local process = string.match(server, 'run_id:(%x+)')
if not process and not is_brief then return redis.error_reply('NORUNID the server hides it') end
local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local life, seen = redis.call('GET', KEYS[1]) or '', redis.call('GET', KEYS[2])
local known, began, length, extended = string.match(life, '^(%x+) (%d+) (%d+) ?(%d*)$')
began, length = tonumber(began), math.max(tonumber(length or 0), tonumber(ARGV[1]))
extended = tonumber(extended or '')

local history, promotion, is_new = '', seen or '0'
if process then
  local replication = info('replication')
  history = string.match(replication, 'master_replid:(%x+)') or process
  -- The replication id before the last promotion. It is zero if there was none, and is reset later.
  promotion = string.match(replication, 'master_replid2:0*([1-9a-f]%x*)') or '0'
  is_new = known ~= process or seen and promotion ~= '0' and promotion ~= seen
elseif action == 'replace' and life == ARGV[5] then
  process, is_new = ARGV[6], true
elseif known then
  process = known
else
  return {0, 0, 0, '', '', life}
end
local last_epoch = tonumber(redis.call('GET', KEYS[3]) or 0)
is_new = is_new or epoch > last_epoch
-- A start in the future means that the clock was set back, so the elapsed time is unknown.
local has_begun = is_new or began > now
if has_begun then began, extended = now, nil end
local ends = math.min(extended or began + length, now + length)
-- Holders cannot restore anything while the server stalls, so that time does not count. Clients run
-- this script often during a brief quarantine, and the pulse is the time of the last run. It is
-- deleted when a client finds the quarantine over, and only then does any client grant a lock.
local pulse = is_brief and (has_begun and now or tonumber(redis.call('GET', KEYS[4]) or ''))
if pulse and now - pulse > MIN_STALL and now - began < MAX_STALL then
  ends = math.min(ends + now - pulse, now + length)
  extended = ends
end
if action == 'extend' and ends > now then ends, extended = now + length, now + length end
local new = string.format(extended and '%s %.0f %.0f %.0f' or '%s %.0f %.0f', process, began, length, ends)
if is_new or new ~= life or promotion ~= seen then
  -- An out-of-memory server only checks a script's first write, and this one allocates nothing.
  redis.call('DEL', KEYS[1])
  redis.call('SET', KEYS[1], new)
  redis.call('SET', KEYS[2], promotion)
  if is_new and epoch ~= last_epoch then redis.call('SET', KEYS[3], ARGV[3]) end
end

-- Whether this process has kept every write since it started.
local function forgot_nothing()
  local called = info('commandstats')
  for _, command in ipairs({'flush', 'swapdb', 'debug', 'replicaof', 'slaveof', 'failover', 'config|resetstat'}) do
    if string.find(called, 'cmdstat_' .. command, 1, true) then return false end
  end
  -- Holders cannot restore anything while a server loads its data, which may outlast a brief quarantine.
  if is_brief and not string.find(info('persistence'), '\nrdb_last_load_keys_loaded:0\r', 1, true) then return false end
  return promotion == '0' and string.find(info('stats'), '\nevicted_keys:0\r', 1, true)
end

-- The quarantine starts at a time after which no lost lease can have been granted.
if action == 'local' and ends > now and not extended and forgot_nothing() then
  -- The uptime is a difference of whole seconds, and starts just before the server listens.
  local uptime = tonumber(string.match(server, 'uptime_in_seconds:(%d+)') or 0) - 2
  ends = math.min(ends, now - uptime * 1000 + length)
end
if pulse then
  redis.call('DEL', KEYS[4])
  if ends > now then redis.call('SET', KEYS[4], string.format('%.0f', now)) end
end
return {math.max(0, ends - now), ends, began, process, history, new}

-- With the `quarantine` option, this precedes every script. A proxy may keep a connection open
-- through a failover, so check that the server's life (life.lua) has not changed.
-- The last two ARGV are the replication id and the life's start time that the connection saw.
do
  local began, history = tonumber(table.remove(ARGV)), table.remove(ARGV)
  local replication = redis.call('INFO', 'replication')
  -- A replica may accept writes, and keeps its replication id until it reaches its primary.
  if string.find(replication, 'role:slave', 1, true) then return redis.error_reply('READONLY replica') end
  local present = string.match(replication, 'master_replid:(%x+)')
    or string.match(redis.call('INFO', 'server'), 'run_id:(%x+)')
  -- A flush deletes this key. It is not in KEYS, because a proxy may reject keys from several
  -- slots. If the server rejects undeclared keys, only the replication id is checked.
  local life = redis.pcall('GET', 'leasehold:{life}')
  local since = type(life) == 'table' and 0 or tonumber(string.match(life or '', '^%x+ (%d+)') or '')
  if present ~= history or not since or since > began then return redis.error_reply('NEWLIFE here') end
end

-- KEYS: K M L W H D.  ARGV: claim, preceded by '2- ' if the client knows that its lease is valid.
-- Returns 'released', 'withdrawn' or 'gone', wrapped by settled().
--
-- Fast path for an uncontended mutex.
if not MIRROR and string.sub(redis.call('GET', KEYS[2]) or '', 1, 35) == ARGV[1] then
  redis.call('DEL', KEYS[2])
  redis.call('ZREM', KEYS[6], KEYS[1])
  return 'released'
end

-- KEYS: the tombstone for a request that may still arrive (late.rs).
-- An out-of-memory server only checks a script's first write, and DEL allocates nothing.
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], '', 'PX', 3600000)
return 1

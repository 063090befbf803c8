-- KEYS: the start marker.  ARGV: the run ids of all servers.
-- Records the ids unless a client already has, and returns 1 if they are the recorded ones.
-- The marker outlasts the time in which a restart can look like a common start.
redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', '60000')
return redis.call('GET', KEYS[1]) == ARGV[1] and 1 or 0

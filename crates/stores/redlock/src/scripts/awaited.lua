-- KEYS: W.
-- Returns 1 if the key may have waiters, else 0.
return redis.call('EXISTS', KEYS[1])

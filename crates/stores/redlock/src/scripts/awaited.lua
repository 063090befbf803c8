-- KEYS: W.
-- Returns 1 if a claim may wait to be told that the key is free, else 0.
return redis.call('EXISTS', KEYS[1])

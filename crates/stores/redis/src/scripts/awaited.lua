-- KEYS: L H, as in common.lua.
-- Returns 1 if a claim may wait for the key, else 0. The claims that hold beside each other are in
-- both sets. The holder of a mutex is in neither of them.
return redis.call('ZCARD', KEYS[1]) > redis.call('ZCARD', KEYS[2]) and 1 or 0

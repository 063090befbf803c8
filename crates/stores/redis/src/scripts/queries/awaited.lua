-- KEYS: L H, as in common.lua.
-- Returns 1 if the key may have waiters, else 0. Shared holders are in both sets, and a mutex
-- holder is in neither.
return redis.call('ZCARD', KEYS[1]) > redis.call('ZCARD', KEYS[2]) and 1 or 0

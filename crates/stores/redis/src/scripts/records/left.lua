-- KEYS: R and D, as in record.lua.
-- Returns R's remaining milliseconds, -1 if it has no deadline, or -2 if it is gone.
local left = redis.call('PTTL', KEYS[1])
local due = left == -1 and redis.call('ZSCORE', KEYS[2], KEYS[1])
if not due then return left end
left = due - micros()
return left < 0 and -2 or math.ceil(left / 1000)

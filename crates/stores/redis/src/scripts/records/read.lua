-- KEYS: R and D, as in record.lua.
-- Returns {seconds, microseconds, R}.
local time, record = redis.call('TIME'), redis.call('GET', KEYS[1])
local due = record and redis.call('ZSCORE', KEYS[2], KEYS[1])
if due and due + 0 < time[1] * 1000000 + time[2] and redis.call('PTTL', KEYS[1]) == -1 then record = false end
return {time[1], time[2], record}

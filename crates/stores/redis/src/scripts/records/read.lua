-- KEYS: R, a key's record: a sixteen-digit version followed by the data.
-- Returns {seconds, microseconds, R}.
local time = redis.call('TIME')
return {time[1], time[2], redis.call('GET', KEYS[1])}

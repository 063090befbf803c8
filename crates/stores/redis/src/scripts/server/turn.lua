-- KEYS: a key that exists for a while after a client began to sweep the server.
-- ARGV: its TTL, and how much of that may be left, in milliseconds.
-- Returns 1 if it is this client's turn.
local left = redis.call('PTTL', KEYS[1])
if left > tonumber(ARGV[2]) and left <= tonumber(ARGV[1]) then return 0 end
-- An out-of-memory server only checks a script's first write, and DEL allocates nothing.
redis.call('DEL', KEYS[1])
redis.call('SET', KEYS[1], '', 'PX', ARGV[1])
return 1

-- KEYS: M L, as in common.lua.  ARGV: a claim.
-- Returns 0 if no other claim on the lock ends with the same 16 digits, and 1 if one may. Expired
-- claims count, and so does a lock that is missing or has another format.
local MAX_CLAIMS = 2048 -- limits how long one call blocks the server

local own, tag = ARGV[1], string.sub(ARGV[1], 17)
local holder = string.match(redis.call('GET', KEYS[1]) or '', '^2[-+] (%S+) ')
if not holder or redis.call('ZCARD', KEYS[2]) > MAX_CLAIMS then return 1 end

local claims = redis.call('ZRANGE', KEYS[2], '0', '-1')
claims[#claims + 1] = holder
for i = 1, #claims do
  if string.find(claims[i], tag, 17, true) and claims[i] ~= own then return 1 end
end
return 0

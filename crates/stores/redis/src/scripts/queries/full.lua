-- KEYS: all M, then all H, as in common.lua.
-- Returns a list for each lock: its holders if they are live and leave no unit free, or else nothing.
-- A lock that line.lua would repair, because it is inherited or the clock was set back, is not full.
local MAX_HOLDERS = 64 -- limits how long one call blocks the server

local time = redis.call('TIME')
local now = time[1] * 1000000 + time[2]
local ms, count = math.floor(now / 1000), #KEYS / 2

local function holders(meta, H)
  local claim, renewed, ttl = string.match(meta, '^2[-+] (%x+) (%d+) %d+ %d+ %d+ (%d+) ')
  if claim then return renewed + 0 <= now and math.floor(renewed / 1000) + ttl > ms and {claim} end
  local written, limit, units = string.match(meta, '^2%+ %- (%d+) %d+ (%d+) (%d+)$')
  if not written or written + 0 == 0 or written + 0 > now or units + 0 < limit + 0 then return end
  local first_expiry = redis.call('ZRANGE', H, '0', '0', 'WITHSCORES')[2]
  return first_expiry and first_expiry + 0 > ms and redis.call('ZCARD', H) <= MAX_HOLDERS
    and redis.call('ZRANGE', H, '0', '-1')
end

local answer = redis.call('MGET', unpack(KEYS, 1, count))
for i = 1, count do
  answer[i] = answer[i] and holders(answer[i], KEYS[count + i]) or {}
end
return answer

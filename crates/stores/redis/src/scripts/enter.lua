-- KEYS: K M L W H D, the request's tombstone, and R (record.lua) if a record should reject the claim.
-- ARGV: claim, ttl, tail, 'try', 'wait' or 'stay', units, limit. A mutex omits units, limit and
--   'wait', because each argument costs server time.
-- Returns one of:
--   the fencing token, if the claim holds
--   {'again'}
--   {'recorded', R}
--   {'disagrees', the other claims' limit}
--   {'gone'} if a 'stay' claim no longer exists, or the request arrived too late
--   {'waiting' or 'refused', rank, milliseconds until a lease expiry may let the claim in, now, the
--      mutex holder or else the type of K for a foreign hold, the first shared holder, its entry}
local time = redis.call('TIME')
local fence = time[1] .. string.sub('00000' .. time[2], -6)
-- Fast path for a free mutex. ZADD changes both members only if the clock is past the slot's last
-- token.
local is_unused = redis.call('EXISTS', KEYS[2], KEYS[3], unpack(KEYS, 7)) == 0
if is_unused and GRANTS and not ARGV[6] and ARGV[4] ~= 'stay'
    and not (MIRROR and redis.call('EXISTS', KEYS[1]) == 1)
    and redis.call('ZADD', KEYS[6], 'GT', 'CH', fence, '', '-' .. fence, KEYS[1]) == 2 then
  redis.call('SET', KEYS[2],
    '2- ' .. ARGV[1] .. ' ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. ARGV[2] .. ' ' .. ARGV[3])
  if MIRROR then redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2]) end
  return fence
end
-- A record that contains only its version is empty.
local record = KEYS[8] and redis.call('GET', KEYS[8])
if record and #record ~= 16 then
  local due = redis.call('ZSCORE', KEYS[6], KEYS[8])
  if not due or due + 0 >= fence + 0 or redis.call('PTTL', KEYS[8]) ~= -1 then return {'recorded', record} end
end

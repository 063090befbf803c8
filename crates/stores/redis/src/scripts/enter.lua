-- KEYS: K M L W H, the request's tombstone, and R (read.lua) if a record should reject the claim.
-- ARGV: claim, ttl, M's lifetime, tail, 'try', 'wait' or 'stay', units, limit. A mutex omits units,
--   limit and 'wait', because each argument costs server time.
-- Returns one of:
--   the fencing token, if the claim holds
--   {'again'}
--   {'recorded', R}
--   {'disagrees', the other claims' limit}
--   {'gone'} if a 'stay' claim no longer exists, or the request arrived too late
--   {'waiting' or 'refused', rank, milliseconds until a lease expiry may let the claim in, now, M
--      if it describes the current hold or else the type of K for a foreign hold, the first shared
--      holder, its entry}
--
-- The tombstone is counted twice, so that one integer covers both it and the queue. Receiving an
-- array in Lua costs about as much as running a command.
local found = redis.call('EXISTS', KEYS[6], KEYS[6], KEYS[3])
if found > 1 then return {'gone'} end
-- A record that contains only its version is empty.
local record = KEYS[7] and redis.call('GET', KEYS[7])
if record and #record ~= 16 then return {'recorded', record} end
local meta = redis.call('GET', KEYS[2])
if GRANTS and found == 0 and not ARGV[7] and ARGV[5] ~= 'stay' then
  -- Fast path for an uncontended mutex: the queue is empty, the clock is past the last token, and K
  -- is free. Tokens and times have sixteen digits, so they compare correctly as strings. TIME
  -- returns integers on Dragonfly and strings on Redis.
  local time = redis.call('TIME')
  local fence = time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
  local alone = not meta or string.sub(meta, 1, 3) == '1- ' and string.sub(meta, 4, 19) < fence
  if alone and redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
    redis.call('SET', KEYS[2],
      '1- ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. ARGV[2] .. ' ' .. ARGV[1] .. ' ' .. ARGV[4], 'PX', ARGV[3])
    return fence
  end
end

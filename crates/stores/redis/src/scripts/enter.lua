-- KEYS: K M L W H, and the tombstone of this request. Then R as in read.lua, if a record refuses
--   the claim.
-- ARGV: claim, ttl, how long M lasts, tail, 'try', 'wait' or 'stay', units, limit. A mutex leaves
--   out its units, its limit and 'wait', because the server needs time for each argument.
-- Returns one of these:
--   the fence of a claim that holds
--   {'again'}
--   {'recorded', R}
--   {'disagrees', the limit of the other claims}
--   {'gone'} if a claim that should stay has ended, or if the request comes too late
--   {'waiting' or 'refused', rank, milliseconds until the end of a lease may let the claim in, now,
--      M if it describes the present hold, else the type of K for a foreign hold, the first of the
--      claims that hold beside each other, its entry}
--
-- The tombstone counts twice, so one integer tells about it and about the line. Lua takes about as
-- long to receive an array as the server takes to run a command.
local found = redis.call('EXISTS', KEYS[6], KEYS[6], KEYS[3])
if found > 1 then return {'gone'} end
-- A record with only its version is empty.
local record = KEYS[7] and redis.call('GET', KEYS[7])
if record and #record ~= 16 then return {'recorded', record} end
local meta = redis.call('GET', KEYS[2])
if GRANTS and found == 0 and not ARGV[7] and ARGV[5] ~= 'stay' then
  -- The fast path for a mutex without contention: nobody is in line, the clock is past the last
  -- fence, and K is free. Fences and times have sixteen digits, so they can be compared as text.
  -- Dragonfly answers with integers, and Redis with strings.
  local time = redis.call('TIME')
  local fence = time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
  local alone = not meta or string.sub(meta, 1, 3) == '1- ' and string.sub(meta, 4, 19) < fence
  if alone and redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
    redis.call('SET', KEYS[2],
      '1- ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. ARGV[2] .. ' ' .. ARGV[1] .. ' ' .. ARGV[4], 'PX', ARGV[3])
    return fence
  end
end

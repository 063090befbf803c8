-- seal_alone.lua for a batch of independent mutexes.
-- KEYS: all K, all M, all V, all R, then all D.
-- ARGV: the three arguments of seal.lua for each claim.
-- Returns a string with 1 for each sealed claim and 0 for the others.
local call, KEYS, ARGV = redis.call, KEYS, ARGV
local count, time = #KEYS / 5, call('TIME')
local now = time[1] .. string.sub('00000' .. time[2], -6)
local there, outcome, ended = call('MGET', unpack(KEYS, count + 1, 4 * count)), {}, {}
for i = 1, count do
  local K, R, D = KEYS[i], KEYS[3 * count + i], KEYS[4 * count + i]
  -- ZREM comes first, so that the writes succeed even if the server is out of memory. It also
  -- rejects a second request for the same key.
  if there[i] and string.sub(there[i], 1, 35) == ARGV[3 * i] and not there[count + i] and not there[2 * count + i]
      and call('ZREM', D, K) == 1 then
    call('SET', R, now .. ARGV[3 * i - 2])
    call('ZADD', D, string.format('%.0f', now + ARGV[3 * i - 1] * 1000), R)
    if MIRROR and redis.pcall('GET', K) == string.sub(ARGV[3 * i], 4) then call('DEL', K) end
    outcome[i], ended[#ended + 1] = '1', KEYS[count + i]
  else
    outcome[i] = '0'
  end
end
if #ended > 0 then call('DEL', unpack(ended)) end
return table.concat(outcome)

-- The fast path of seal.lua for a batch of independent mutexes: the queue is empty, the clock is
-- past the last token, and the key has no V.
-- KEYS: all K, all M, all V, then all R.
-- ARGV: the three arguments of seal.lua for each claim.
-- Returns a string with 1 for each sealed claim and 0 for the others.
local count, time = #KEYS / 4, redis.call('TIME')
local now = time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
local there, outcome, ended, sealed = redis.call('MGET', unpack(KEYS, 1, 3 * count)), {}, {}, {}
for i = 1, count do
  local meta = there[count + i]
  if there[i] == ARGV[3 * i] and not sealed[KEYS[i]] and not there[2 * count + i]
      and meta and string.sub(meta, 1, 3) == '1- ' and string.sub(meta, 4, 19) < now then
    redis.call('SET', KEYS[3 * count + i], now .. ARGV[3 * i - 2], 'PX', ARGV[3 * i - 1])
    ended[#ended + 1] = KEYS[i]
    ended[#ended + 1] = KEYS[count + i]
    outcome[i], sealed[KEYS[i]] = '1', true
  else
    outcome[i] = '0'
  end
end
if #ended > 0 then redis.call('DEL', unpack(ended)) end
return table.concat(outcome)

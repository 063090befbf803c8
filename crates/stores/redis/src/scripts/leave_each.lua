-- leave_alone.lua for a batch of independent mutexes.
-- KEYS: all K, all M, then all D.  ARGV: the argument of leave_alone.lua for each claim.
-- Returns a string with 1 for each released claim and 0 for the others.
local call, sub, KEYS, ARGV = redis.call, string.sub, KEYS, ARGV
local count = #ARGV
local metas, outcome, released = call('MGET', unpack(KEYS, count + 1, 2 * count)), {}, {}
for i = 1, count do
  if metas[i] and sub(metas[i], 1, 35) == ARGV[i] then
    outcome[i], released[#released + 1] = '1', KEYS[count + i]
    call('ZREM', KEYS[2 * count + i], KEYS[i])
    if MIRROR and redis.pcall('GET', KEYS[i]) == sub(ARGV[i], 4) then call('DEL', KEYS[i]) end
  else
    outcome[i] = '0'
  end
end
if #released > 0 then call('DEL', unpack(released)) end
return table.concat(outcome)

-- The fast path of leave.lua for a batch of independent mutexes.
-- KEYS: all K, then all M.  ARGV: the claims.
-- Returns a string with 1 for each released claim and 0 for the others.
local count, there = #ARGV, redis.call('MGET', unpack(KEYS))
local outcome, released = {}, {}
for i = 1, count do
  local meta = there[count + i]
  if there[i] == ARGV[i] and meta and string.sub(meta, 1, 2) == '1-' then
    outcome[i], released[#released + 1] = '1', KEYS[i]
  else
    outcome[i] = '0'
  end
end
if #released > 0 then redis.call('DEL', unpack(released)) end
return table.concat(outcome)

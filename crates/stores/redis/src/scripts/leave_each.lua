-- The fast path of leave.lua for a batch of mutexes, each by itself.
-- KEYS: K of each claim, then M of each.  ARGV: the claims.
-- Returns a text: a 1 for each claim that is released, and a 0 for each other claim.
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

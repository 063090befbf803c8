if redis.call('EXISTS', KEYS[#KEYS]) == 1 then return {1, {'gone'}} end
now = micros()
local ttl, entries, fences = ARGV[1], {}, {}

local function turn_to(i)
  K, M, L, W, H = KEYS[5 * i - 4], KEYS[5 * i - 3], KEYS[5 * i - 2], KEYS[5 * i - 1], KEYS[5 * i]
  local meta = read_meta()
  last = last_fence(meta)
  return ARGV[4 * i - 1], meta
end

-- Redis does not roll back a script's writes, so check all keys before taking any.
for i = 1, (#KEYS - 1) / 5 do
  local claim, meta = turn_to(i)
  if not last then return unreadable(meta) end
  local answer, wanted = ask(claim, ttl, 'try', ARGV[4 * i], ARGV[4 * i + 1], ARGV[4 * i + 2], meta)
  if type(answer) == 'table' then return {i, answer} end
  entries[i], fences[i] = wanted or false, answer or ''
end
for i, wanted in ipairs(entries) do
  if wanted then
    local claim = turn_to(i)
    look(value_of(K))
    fences[i] = take(claim, ttl, wanted)
  end
end
return {0, fences}

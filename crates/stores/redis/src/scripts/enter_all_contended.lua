if redis.call('EXISTS', KEYS[#KEYS]) == 1 then return {1, {'gone'}} end
now = micros()
local entries, fences = {}, {}

local function turn_to(i)
  K, M, L, W, H, D = unpack(KEYS, 6 * i - 5, 6 * i)
  return ARGV[4 * i - 2], look()
end

-- Redis does not roll back a script's writes, so check all keys before taking any.
for i = 1, (#KEYS - 1) / 6 do
  local claim, failed = turn_to(i)
  if failed then return failed end
  local answer, wanted = ask(claim, ARGV[1], 'try', ARGV[4 * i - 1], ARGV[4 * i], ARGV[4 * i + 1])
  save()
  if type(answer) == 'table' then return {i, answer} end
  entries[i], fences[i] = wanted or false, answer or ''
end
for i, wanted in ipairs(entries) do
  if wanted then
    local claim = turn_to(i)
    fences[i] = take(claim, wanted)
    save()
  end
end
return {0, fences}

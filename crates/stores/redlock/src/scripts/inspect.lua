-- KEYS: K V for each key.
-- Returns now, then for each key: whether K exists, its pttl, and V if it describes the current
-- hold or else ''.
local answer = {whole(micros())}
for i = 1, #KEYS / 2 do
  local K, V = KEYS[2 * i - 1], KEYS[2 * i]
  local value, record = value_of(K), present(redis.call('GET', V))
  if is_newer(record) then return redis.error_reply('NEWER vote') end
  answer[#answer + 1] = value and 1 or 0
  answer[#answer + 1] = redis.call('PTTL', K)
  answer[#answer + 1] = value and holder_in(record) == value and record or ''
end
return answer

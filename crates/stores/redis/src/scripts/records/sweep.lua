-- KEYS: R and D, as in record.lua, for each record.
-- Deletes the records that are past their deadline. None of these writes needs memory.
now = micros()
for i = 1, #KEYS, 2 do
  local due = redis.call('ZSCORE', KEYS[i + 1], KEYS[i])
  if due and tonumber(due) < now then
    if redis.call('PTTL', KEYS[i]) == -1 then redis.call('DEL', KEYS[i]) end
    redis.call('ZREM', KEYS[i + 1], KEYS[i])
  end
end
return 1

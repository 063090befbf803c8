-- The fast path of enter.lua for a batch of independent mutexes.
-- KEYS: all K, all M, all tombstones, all L, then R for each claim that a record should reject.
-- ARGV: the claims. Then, for each run of claims with the same settings: count, ttl, M's lifetime,
--   tail. Each argument costs server time, and most batches are a single run. Last, a string with 1
--   for each claim that has an R and 0 for the others.
-- Returns {a string, each R that rejected a claim}. The string is the fencing token of all grants,
-- followed by a digit per claim: 1 if it holds, 2 if its record rejected it, and otherwise 0.
local heeds, time = table.remove(ARGV), redis.call('TIME')
local count, answer = #heeds, {''}
local last_record = 4 * count
local fence = time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
local metas, unknown = redis.call('MGET', unpack(KEYS, count + 1, 3 * count)), {}
for i = 1, count do
  if not metas[i] then
    -- MGET also returns nil if M is not a string.
    unknown[#unknown + 1] = KEYS[count + i]
    unknown[#unknown + 1] = KEYS[3 * count + i]
  end
end
local are_new = #unknown > 0 and redis.call('EXISTS', unpack(unknown)) == 0
local head, outcome = '1- ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ', {fence}
local first = 1
for at = count + 1, #ARGV, 4 do
  local last, ttl, memory = first + ARGV[at] - 1, ARGV[at + 1], ARGV[at + 2]
  local before, after = head .. ttl .. ' ', ' ' .. ARGV[at + 3]
  for i = first, last do
    local meta, claim, alone = metas[i], ARGV[i], are_new
    if meta then alone = string.sub(meta, 1, 3) == '1- ' and string.sub(meta, 4, 19) < fence end
    local is_late = metas[count + i]
    local record
    if last_record < #KEYS and string.sub(heeds, i, i) == '1' then
      last_record = last_record + 1
      record = redis.pcall('GET', KEYS[last_record])
    end
    if record and #record > 16 then
      outcome[i + 1], answer[#answer + 1] = '2', record
    elseif record and #record < 16 then
      -- R is corrupt or not a string. The individual retry will report the error.
      outcome[i + 1] = '0'
    elseif GRANTS and alone and not is_late and redis.call('SET', KEYS[i], claim, 'NX', 'PX', ttl) then
      redis.call('SET', KEYS[count + i], before .. claim .. after, 'PX', memory)
      outcome[i + 1] = '1'
    else
      outcome[i + 1] = '0'
    end
  end
  first = last + 1
end
answer[1] = table.concat(outcome)
return answer

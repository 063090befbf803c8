-- The fast path of enter.lua for a batch of independent mutexes.
-- KEYS: all D, all K, all M, all L, R for each claim that a record should reject, then the batch's
--   tombstones.
-- ARGV: the claims. Then, for each run of claims with the same settings: count, ttl, tail. Each
--   argument costs server time, and most batches are a single run. Last, a string with 1 for each
--   claim that has an R and 0 for the others.
-- Returns {a string, each R that rejected a claim}. The string is the fencing token of all grants,
-- followed by a digit per claim: 1 if it holds, 2 if its record rejected it, and otherwise 0.
local call, KEYS, ARGV = redis.call, KEYS, ARGV
local heeds, time = table.remove(ARGV), call('TIME')
local count, fence = #heeds, time[1] .. string.sub('00000' .. time[2], -6)

-- Usually, one command shows that nothing is in the way of any claim.
local are_unused = call('EXISTS', unpack(KEYS, (MIRROR and 1 or 2) * count + 1)) == 0
local records, records_read, now = nil, 0, fence + 0
if not are_unused then
  local _, record_count = string.gsub(heeds, '1', '')
  local last_record = 4 * count + record_count
  if call('EXISTS', unpack(KEYS, last_record + 1)) > 0 then return {fence .. string.rep('0', count)} end
  records = record_count > 0 and call('MGET', unpack(KEYS, 4 * count + 1, last_record))
end

local times, score = string.rep(' ' .. fence, 4) .. ' ', '-' .. fence
local answer, outcome, marked, locks, first = {''}, '', {}, {}, 1
for at = count + 1, #ARGV, 3 do
  local last, ttl = first + ARGV[at] - 1, ARGV[at + 1]
  local rest = times .. ttl .. ' ' .. ARGV[at + 2]
  for i = first, last do
    local D, K, M, digit, R, record = KEYS[i], KEYS[count + i], KEYS[2 * count + i], '0'
    if records and string.sub(heeds, i, i) == '1' then
      records_read = records_read + 1
      R, record = KEYS[4 * count + records_read], records[records_read]
    end
    if record then
      -- If R is empty, corrupt or past its deadline, the individual retry deals with it.
      local due = #record > 16 and call('ZSCORE', D, R)
      if #record > 16 and (not due or due + 0 >= now) then digit, answer[#answer + 1] = '2', record end
    elseif GRANTS and (are_unused or call('EXISTS', M, KEYS[3 * count + i], R or M, MIRROR and K or M) == 0)
        -- An earlier claim in the same slot has already raised its last token. If it had the same
        -- key, nothing changes.
        and call('ZADD', D, 'GT', 'CH', fence, '', score, K) == (marked[D] or 2) then
      local size = #locks
      locks[size + 1], locks[size + 2] = M, '2- ' .. ARGV[i] .. rest
      if MIRROR then call('SET', K, ARGV[i], 'PX', ttl) end
      digit, marked[D] = '1', 1
    end
    outcome = outcome .. digit
  end
  first = last + 1
end
set_all(locks)
answer[1] = fence .. outcome
return answer

-- The fast path of enter.lua for a batch of independent mutexes.
-- KEYS: all K, all M, all tombstones, all L, all D, then R for each claim that a record should reject.
-- ARGV: the claims. Then, for each run of claims with the same settings: count, ttl, tail. Each
--   argument costs server time, and most batches are a single run. Last, a string with 1 for each
--   claim that has an R and 0 for the others.
-- Returns {a string, each R that rejected a claim}. The string is the fencing token of all grants,
-- followed by a digit per claim: 1 if it holds, 2 if its record rejected it, and otherwise 0.
local call, KEYS, ARGV = redis.call, KEYS, ARGV
local heeds, time = table.remove(ARGV), call('TIME')
local count, answer = #heeds, {''}
local last_record = 5 * count
local fence = time[1] .. string.sub('00000' .. time[2], -6)
local are_free = call('EXISTS', unpack(KEYS, MIRROR and 1 or count + 1, 4 * count)) == 0
local times, outcome, marked = string.rep(' ' .. fence, 4) .. ' ', {fence}, {}
local first = 1
for at = count + 1, #ARGV, 3 do
  local last, ttl = first + ARGV[at] - 1, ARGV[at + 1]
  local rest = times .. ttl .. ' ' .. ARGV[at + 2]
  for i = first, last do
    local K, M, D, digit, record = KEYS[i], KEYS[count + i], KEYS[4 * count + i], '0'
    if last_record < #KEYS and string.sub(heeds, i, i) == '1' then
      last_record = last_record + 1
      record = redis.pcall('GET', KEYS[last_record])
    end
    if record and #record ~= 16 then
      -- If R is corrupt, not a string or past its deadline, the individual retry deals with it.
      if #record > 16 and (call('ZSCORE', D, KEYS[last_record]) or fence) + 0 >= fence + 0 then
        digit, answer[#answer + 1] = '2', record
      end
    elseif GRANTS and (are_free or call('EXISTS', M, KEYS[2 * count + i], KEYS[3 * count + i], MIRROR and K or M) == 0)
        -- An earlier claim in the same slot has already raised its last token. If it had the same
        -- key, nothing changes.
        and call('ZADD', D, 'GT', 'CH', fence, '', fence, K) == (marked[D] or 2) then
      call('SET', M, '2- ' .. ARGV[i] .. rest)
      if MIRROR then call('SET', K, ARGV[i], 'PX', ttl) end
      digit, marked[D] = '1', 1
    end
    outcome[i + 1] = digit
  end
  first = last + 1
end
answer[1] = table.concat(outcome)
return answer

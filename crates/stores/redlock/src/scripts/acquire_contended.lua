local K, V, W = KEYS[1], KEYS[2], KEYS[3]
local claim, ttl, attempt, tail, ticket = ARGV[1], ARGV[2], ARGV[4], ARGV[6], ARGV[7]
local now, proposal = tonumber(since), tonumber(ARGV[5])
local me = claim .. ' ' .. string.match(tail, '^%S+')
record = present(record)
local last, counter = numbers_in(record)
if not last then return redis.error_reply(is_newer(record) and 'NEWER vote' or 'CORRUPT vote') end

local function begin()
  counter = math.max(last + 1, now, math.min(proposal, now + AHEAD))
  if ticket ~= '' then redis.call('ZREM', W, me) end
  local line = redis.call('EXISTS', W) == 1 and '1+' or '1-'
  local number = whole(counter)
  local tenure = table.concat({attempt, line, number, number, since, ttl, claim, tail}, ' ')
  keep(V, tenure, now, counter, ttl)
  return number
end

local value, holder, holder_ttl = there[1], holder_in(record)
-- Take K if it is free or reserved for this claim.
local on = value == KEPT .. claim and 'XX' or 'NX'
if redis.call('SET', K, claim, on, 'PX', ttl) then return begin() end

if value == claim then
  redis.call('PEXPIRE', K, ttl)
  -- V was deleted along with the tenure's counter, so start a new tenure.
  if holder ~= claim then return begin() end
  -- Reassign the tenure to the later attempt, so that an earlier one cannot end it by giving back
  -- its votes.
  if attempt > attempt_in(record) then record = attempt .. string.sub(record, 17) end
  keep(V, record, now, last, ttl)
  return whole(counter)
end

local left, kept = redis.call('PTTL', K), value and is_kept(value)
local longest = kept and KEPT_FOR or value and holder == value and holder_ttl
if longest and (left < 0 or left > longest) then
  -- The server's clock was set back, or someone removed the TTL. Neither a hold nor a reservation
  -- may outlast its ttl.
  redis.call('PEXPIRE', K, int(longest))
  left = longest
end
local before = 0
if ticket ~= '' then
  -- Cap the ticket by this server's clock, or a client with a fast clock would wait behind all
  -- later claims. LT keeps the same ticket on a retry.
  local place = int(math.min(ticket, now + AHEAD))
  if redis.call('ZADD', W, 'LT', place, me) == 1 then redis.call('PEXPIRE', W, COUNTER_MEMORY) end
  before = redis.call('ZRANK', W, me)
  if record and string.sub(record, 19, 19) == '-' then
    redis.call('SET', V, string.sub(record, 1, 18) .. '+' .. string.sub(record, 20), 'KEEPTTL')
  end
end
return {left, since, kept and value or value and holder == value and record or '', before}

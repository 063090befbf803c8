-- Shared functions. A *tenure* is the period for which one server gives its vote on K to one claim.
-- Each locked key K has these keys in the same slot:
--   V  string  "attempt 1- last counter since ttl claim tail": the highest number that any tenure
--              used or reserved, and the current or latest tenure. "1+" instead of "1-" means that
--              W may have waiters. Commit 2145e984 wrote "attempt 1 counter since ttl claim tail".
--              The next format has "2" instead of "1".
--   W  zset    "claim session" -> ticket: the waiters to notify when K is free. W grants nothing.
-- with tail = "session bytes-of-owner owner-and-note".
--
-- After a release, K is reserved (*kept*) for the notified waiter for KEPT_FOR milliseconds. Its
-- value is then KEPT followed by the claim. A reservation is not a vote.
--
-- attempt identifies the attempt that started the tenure. attempt, last, counter, since and ticket
-- are sixteen-digit microseconds, and ttl is in milliseconds. Clients generate the tickets, so that
-- all servers notify the same waiter first.
--
-- Always format numbers with whole() or int(). Lua would turn sixteen digits into 1.7e+15, and
-- Redis 7.2.0 to 7.2.4 pass 100000000 to a command as 1e+8.

local COUNTER_MEMORY = 3600000 -- milliseconds, longer than the largest step of the server's clock
local KEPT, KEPT_FOR = 'leasehold:next ', 100

local function whole(number)
  return string.format('%016.0f', number)
end

-- Formats a number as a command's argument. Commands reject whole()'s leading zeros.
local function int(number)
  return string.format('%.0f', number)
end

local function micros()
  local time = redis.call('TIME')
  return time[1] * 1000000 + time[2]
end

-- Converts a value of V to the current format.
local function present(record)
  if record and string.sub(record, 17, 19) == ' 1 ' then
    return string.sub(record, 1, 18) .. '+' .. string.sub(record, 19, 35) .. string.sub(record, 19)
  end
  return record
end

-- Whether a newer release wrote V.
local function is_newer(record)
  return tonumber(string.match(record or '', '^%d+ (%d%d?%d?)[-+]? ') or 0) > 1
end

-- Returns `last` and the counter: 0 if there was no tenure, or nil if these scripts did not write
-- V. Lua cannot represent every integer from 2^53 up.
local function numbers_in(record)
  if not record then return 0, 0 end
  local last, counter = string.match(record, '^%d+ 1[-+] (%d+) (%d+) ')
  if last and tonumber(last) < 9007199254740000 then return tonumber(last), tonumber(counter) end
end

local function attempt_in(record)
  return string.sub(record, 1, 16)
end

local function holder_in(record)
  if not record then return nil end
  local ttl, claim, session = string.match(record, '^%d+ 1[-+] %d+ %d+ %d+ (%d+) (%x+) (%S+)')
  return claim, tonumber(ttl), session
end

local function is_kept(value)
  return string.sub(value, 1, #KEPT) == KEPT
end

-- Returns K's value: false if it is free or reserved, and true if it is not a string.
local function value_of(K)
  local value = redis.pcall('GET', K)
  return type(value) == 'table' or value and not is_kept(value) and value
end

-- Returns a claim's current tenure: its record, `last`, its counter and its ttl.
-- Returns nothing if the claim does not have the vote or V is unreadable.
local function tenure_of(claim, K, V)
  local record = present(redis.call('GET', V))
  local holder, ttl = holder_in(record)
  local last, counter = numbers_in(record)
  if value_of(K) == claim and holder == claim and last then return record, last, counter, ttl end
end

local function keep(V, record, now, last, ttl)
  redis.call('SET', V, record, 'PXAT', int(math.floor(math.max(now, last) / 1000) + ttl + COUNTER_MEMORY))
end

local function with_numbers(record, last, counter)
  return string.sub(record, 1, 20) .. whole(last) .. ' ' .. whole(counter) .. string.sub(record, 54)
end

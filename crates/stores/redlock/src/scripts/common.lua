-- The functions that all scripts share. A *tenure* is the time for which one server gives the token
-- of K to one claim. For each locked key K the same slot contains:
--   V  string  "attempt 1- last counter since ttl claim tail": the greatest number that any tenure
--              had or reserved, and the present or the last tenure. "1+" in place of "1-" says that
--              a claim may stand in W. Commit 2145e984 wrote "attempt 1 counter since ttl claim
--              tail". The next format has "2" in place of "1".
--   W  zset    "claim session" -> ticket: the claims that wait to be told that K is free. W grants
--              nothing.
-- with tail = "session bytes-of-owner owner-and-note".
--
-- After a release, K is *kept* for the claim that was told of it: only this claim can take K, for
-- KEPT_FOR milliseconds. The value of K is then KEPT and the claim. This value is no token, so it
-- counts for no majority.
--
-- attempt is the number of the try that began the tenure. attempt, last, counter, since and ticket
-- have sixteen digits and are in microseconds. ttl is in milliseconds. The clients make the
-- tickets, so that all servers tell the same waiter first.
--
-- Always use whole() to turn a number into text, because Lua's own conversion turns sixteen digits
-- into 1.7e+15.

local COUNTER_MEMORY = 3600000 -- outlives the largest step of the server's clock, in milliseconds
local KEPT, KEPT_FOR = 'leasehold:next ', 100

local function whole(number)
  return string.format('%016.0f', number)
end

local function micros()
  local time = redis.call('TIME')
  return time[1] * 1000000 + time[2]
end

-- A value of V in the present format.
local function present(record)
  if record and string.sub(record, 17, 19) == ' 1 ' then
    return string.sub(record, 1, 18) .. '+' .. string.sub(record, 19, 35) .. string.sub(record, 19)
  end
  return record
end

-- Whether a later version of leasehold wrote V.
local function is_newer(record)
  return tonumber(string.match(record or '', '^%d+ (%d%d?%d?)[-+]? ') or 0) > 1
end

-- The last number and the counter: 0 if there was no tenure, nil if these scripts did not write V.
-- From 2^53 on, Lua's numbers cannot represent every whole number.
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

-- The value of K: false if K is free or kept, true if it is not even a string.
local function value_of(K)
  local value = redis.pcall('GET', K)
  return type(value) == 'table' or value and not is_kept(value) and value
end

-- The present tenure of a claim: its record, the last number, its counter, its ttl, and V as it is
-- stored. Returns nothing if the claim does not have the token, or if V cannot be read.
local function tenure_of(claim, K, V)
  local stored = redis.call('GET', V)
  local record = present(stored)
  local holder, ttl = holder_in(record)
  local last, counter = numbers_in(record)
  if value_of(K) == claim and holder == claim and last then return record, last, counter, ttl, stored end
end

local function keep(V, record, now, last, ttl)
  redis.call('SET', V, record, 'PXAT', math.floor(math.max(now, last) / 1000) + ttl + COUNTER_MEMORY)
end

local function with_numbers(record, last, counter)
  return string.sub(record, 1, 20) .. whole(last) .. ' ' .. whole(counter) .. string.sub(record, 54)
end

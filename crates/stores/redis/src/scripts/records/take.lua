-- Takes permits from the token bucket in the record R. Mirrors Order::fill in leasehold-core.
-- KEYS: R and V as in record.lua.
-- ARGV: the record's prefix; the burst; the parts per microsecond; the microseconds and parts of
--   one permit and of a burst; the maximum debt in microseconds; then the offers, as in pick.lua.
-- Returns {taken, the clock in microseconds, the debt in microseconds and parts, the stored burst
-- or -1, 1 if R was written}, or {-1} if R has a different rate or other data.
--
-- All numbers are integers below 2^53, because larger ones are inexact in Lua.
local HEAD, BURST, PER = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local EACH, EACH_REST = tonumber(ARGV[4]), tonumber(ARGV[5])
local FULL, FULL_REST, MOST = tonumber(ARGV[6]), tonumber(ARGV[7]), tonumber(ARGV[8])

-- Multiplies one base-1024 digit at a time, so that every product is exact. fmod is exact, whereas
-- `%` uses a rounded quotient.
local function cost(permits)
  local owed, rest = 0, 0
  for _, place in ipairs({1048576, 1024, 1}) do
    local digit = math.floor(permits / place) % 1024
    local sum = rest * 1024 + digit * EACH_REST
    rest = math.fmod(sum, PER)
    owed = owed * 1024 + digit * EACH + (sum - rest) / PER
  end
  return owed, rest
end

-- Finds the number of permits available with this debt, one bit at a time from the highest.
local function available(owed, rest)
  local left, left_rest = FULL - owed, FULL_REST - rest
  if left_rest < 0 then left, left_rest = left - 1, left_rest + PER end
  local most, bit = 0, 536870912
  while bit >= 1 do
    if most + bit <= BURST then
      local needed, needed_rest = cost(most + bit)
      if needed < left or (needed == left and needed_rest <= left_rest) then most = most + bit end
    end
    bit = bit / 2
  end
  return most
end

now = micros()
local at, owed, rest, found, set_back = now, 0, 0, -1, false
local old = redis.call('GET', KEYS[1])
local bytes = string.sub(old or '', 17)
if bytes ~= '' then
  if string.sub(bytes, 1, #HEAD) ~= HEAD then return {-1} end
  local burst, was, debt, parts = string.match(string.sub(bytes, #HEAD + 1),
    '^"burst":(%d+),"at_us":(%d+),"owed_us":(%d+),"rest":(%d+)}$')
  if not burst or #was > 16 or tonumber(debt) > MOST or tonumber(parts) >= PER then return {-1} end
  at, owed, rest, found = tonumber(was), tonumber(debt), tonumber(parts), tonumber(burst)
  -- Treat a backward jump of more than a second as a clock reset.
  set_back = now + 1000000 < at
  if set_back then at = now end
  local elapsed = math.max(0, now - at)
  if elapsed > owed then owed, rest = 0, 0 else owed = owed - elapsed end
  at = math.max(at, now)
end
local taken = pick(available(owed, rest), 9)
if taken > 0 then
  local more, more_rest = cost(taken)
  owed, rest = owed + more, rest + more_rest
  if rest >= PER then owed, rest = owed + 1, rest - PER end
end
if taken > 0 or set_back then
  local text = '"burst":' .. int(BURST) .. ',"at_us":' .. int(at) .. ',"owed_us":' .. int(owed)
    .. ',"rest":' .. int(rest) .. '}'
  -- Keep the record past the time when the debt is paid off, in case the clocks drift.
  local keep = math.ceil((owed + 1) * 1.1 / 1000) + 1001
  local trouble = put(KEYS[1], KEYS[2], nil, old, HEAD .. text, keep)
  if trouble then return trouble end
  return {taken, at, owed, rest, found, 1}
end
return {taken, at, owed, rest, found, 0}

-- Takes permits from the sliding window in the record R. Mirrors Order::fill and Window in
-- leasehold-core.
-- KEYS: R and V as in record.lua.
-- ARGV: the record's prefix; the permits per period; the microseconds for which permits count; the
--   number of counters; the maximum debt in microseconds; then the offers, as in pick.lua.
-- Returns {taken, the clock in microseconds, 1 if R was written}, followed by each counter's
-- remaining microseconds and permits, or {-1} if R has a different rate or other data.
local HEAD, LIMIT, COUNTS_FOR = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3])
local COUNTERS, MOST = tonumber(ARGV[4]), tonumber(ARGV[5])

now = micros()
local at, lefts, counts, used, set_back = now, {}, {}, 0, false
local old = redis.call('GET', KEYS[1])
local bytes = string.sub(old or '', 17)
if bytes ~= '' then
  if string.sub(bytes, 1, #HEAD) ~= HEAD then return {-1} end
  local was, list = string.match(string.sub(bytes, #HEAD + 1), '^"at_us":(%d+),"counters":%[([%d,]*)%]}$')
  if not was or #was > 16 then return {-1} end
  at = tonumber(was)
  -- Treat a backward jump of more than a second as a clock reset.
  set_back = now + 1000000 < at
  if set_back then at = now end
  local elapsed, previous, is_sound = math.max(0, now - at), -1, true
  at = math.max(at, now)
  local rest, found = string.gsub(list == '' and '' or list .. ',', '(%d+),(%d+),', function(left, count)
    left, count = tonumber(left), tonumber(count)
    is_sound = is_sound and left > previous and left <= MOST and count > 0 and count < 2 ^ 32
    previous = left
    if left > elapsed then
      lefts[#lefts + 1], counts[#counts + 1], used = left - elapsed, count, used + count
    end
    return ''
  end)
  if rest ~= '' or found > COUNTERS or not is_sound then return {-1} end
end

local taken = pick(math.max(0, LIMIT - used), 6)
if taken > 0 then
  if #lefts == COUNTERS then
    local best = 2
    for i = 3, COUNTERS - 1 do
      if lefts[i + 1] - lefts[i - 1] < lefts[best + 1] - lefts[best - 1] then best = i end
    end
    counts[best + 1] = counts[best + 1] + counts[best]
    table.remove(lefts, best)
    table.remove(counts, best)
  end
  -- Reserved permits only accrue once enough counters have ended.
  local wait = 0
  for i, count in ipairs(counts) do
    if used + taken <= LIMIT then break end
    used, wait = used - count, lefts[i]
  end
  if wait + COUNTS_FOR > (lefts[#lefts] or 0) then
    lefts[#lefts + 1], counts[#counts + 1] = wait + COUNTS_FOR, 0
  end
  counts[#counts] = counts[#counts] + taken
end

local reply = {taken, at, 0}
for i, left in ipairs(lefts) do reply[2 * i + 2], reply[2 * i + 3] = left, counts[i] end
if taken > 0 or set_back then
  local numbers = {}
  for i = 4, #reply do numbers[i - 3] = int(reply[i]) end
  local text = '"at_us":' .. int(at) .. ',"counters":[' .. table.concat(numbers, ',') .. ']}'
  -- Keep the record past the end of its last counter, in case the clocks drift.
  local keep = math.ceil((lefts[#lefts] or 0) * 1.1 / 1000) + 1001
  local trouble = put(KEYS[1], KEYS[2], nil, old, HEAD .. text, keep)
  if trouble then return trouble end
  reply[3] = 1
end
return reply

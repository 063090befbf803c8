-- A key's record has these keys in the same slot:
--   R  string  a sixteen-digit version followed by the data
--   V  string  the last version. It outlives R by the largest backward clock step, so that versions
--              never repeat.
-- A record that must not be evicted has no TTL, and its deadline is in D. If R has a TTL, that
-- applies instead.

-- Returns R, or false if it does not exist or is past its deadline.
local function record_in(R, D)
  local record = redis.call('GET', R)
  local due = record and redis.call('ZSCORE', D, R)
  return not (due and tonumber(due) < now and redis.call('PTTL', R) == -1) and record
end

-- Writes R, to be kept for `keep` milliseconds. Without D, it gets a TTL.
local function set_record(R, D, version, bytes, keep)
  if not D then return redis.call('SET', R, whole(version) .. bytes, 'PX', int(keep)) end
  redis.call('SET', R, whole(version) .. bytes)
  redis.call('ZADD', D, int(now + keep * 1000), R)
end

-- Like set_record(), with a new version. `old` is R's current value, whose V may have been evicted.
-- Returns an error if these scripts did not write V.
local function put(R, V, D, old, bytes, keep)
  local before = redis.call('GET', V) or string.match(old or '', '^' .. string.rep('%d', 16)) or '0'
  if not string.match(before, '^%d+$') or tonumber(before) > MAX_NUMBER then
    return redis.error_reply('CORRUPT version')
  end
  local version = math.max(before + 1, now)
  set_record(R, D, version, bytes, keep)
  redis.call('SET', V, whole(version), 'PXAT', int(math.floor(version / 1000) + keep + HOUR))
end

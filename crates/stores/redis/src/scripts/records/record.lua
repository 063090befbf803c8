-- Writes the record R under a new version, and keeps it for `keep` milliseconds. V is the last
-- version. V stays longer than R, for as long as the clock may step back, so that versions do not
-- repeat. Returns an error if these scripts did not write V, else nothing.
local function put(R, V, bytes, keep)
  local before = redis.call('GET', V) or '0'
  if not string.match(before, '^%d+$') or tonumber(before) > 9007199254740000 then
    return redis.error_reply('CORRUPT version')
  end
  local version = math.max(before + 1, now)
  redis.call('SET', R, whole(version) .. bytes, 'PX', keep)
  redis.call('SET', V, whole(version), 'PXAT', math.floor(version / 1000) + keep + FENCE_MEMORY)
end

-- Writes the record R with a new version and a TTL of `keep` milliseconds. V stores the last
-- version, and outlives R by the largest backward clock step so that versions never repeat. Returns
-- an error if these scripts did not write V.
local function put(R, V, bytes, keep)
  local before = redis.call('GET', V) or '0'
  if not string.match(before, '^%d+$') or tonumber(before) > 9007199254740000 then
    return redis.error_reply('CORRUPT version')
  end
  local version = math.max(before + 1, now)
  redis.call('SET', R, whole(version) .. bytes, 'PX', int(keep))
  redis.call('SET', V, whole(version), 'PXAT', int(math.floor(version / 1000) + keep + FENCE_MEMORY))
end

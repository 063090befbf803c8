-- KEYS: K M L W H D.
-- Deletes what has expired of a lock, and sets the time of its next check. A lock in format 1
-- expires by itself, and is only converted if it has a freeze, which must not be evicted.
-- Returns 1 if the lock had format 1, else 0.
local MAX_INTERVAL = 600000 -- milliseconds. A long hold may be replaced by a short one.

local function has_freeze()
  if hold and is_freeze(hold.tail) then return true end
  for _, claim in ipairs(redis.call('ZRANGE', L, 0, -1)) do
    local entry = entry_of(claim)
    if entry and is_freeze(entry.tail) then return true end
  end
end

spare_memory()
now = micros()
if read() or not meta or is_old and not has_freeze() then
  redis.call('ZREM', D, K)
  return is_old and 1 or 0
end
local was_old = is_old and 1 or 0
look()
settle('')
local _, first = first_waiting()
if not hold and not limit then changed = true end
save()
if not meta or steps <= 0 then return was_old end
local due = hold and deadline() or limit and last_expiry() or first and first.expiry or last / 1000
redis.call('ZADD', D, '-' .. int(math.max(ms, math.min(due, ms + MAX_INTERVAL)) * 1000), K)
return was_old

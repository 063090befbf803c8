-- Functions that describe, queue or renew a claim. A release omits them, because defining a function
-- takes time in every call.

-- Returns K's type, such as "hash", or '' if the user may not run TYPE.
local function plain_type()
  return redis.pcall('TYPE', K).ok or ''
end

-- The mutex holder, as keys.rs parses it.
local function describe()
  return hold.fence .. ' ' .. hold.since .. ' ' .. hold.ttl .. ' ' .. hold.claim .. ' ' .. hold.tail
end

-- Whether a claim has the mutex or a share.
local function holds(claim)
  local entry = not hold and standing(claim)
  return holds_mutex(claim) or entry and entry.fence > 0
end

-- Appends a claim to the queue.
local function join(claim)
  local last_ticket = redis.call('ZREVRANGE', L, '0', '0', 'WITHSCORES')[2] or 0
  redis.call('ZADD', L, int(math.max(last_ticket + 1, now)), claim)
  if not meta or string.sub(meta, 1, 2) == '2-' then changed = true end
end

-- Renews the mutex holder's lease.
local function extend(ttl)
  hold.renewed, hold.ttl, changed = now, ttl, true
  if inherited then redis.call('PEXPIRE', K, ttl) end
end

-- Renews a queued claim's lease.
local function refresh(claim, entry, ttl)
  entry.expiry, entry.ttl = ms + ttl, tonumber(ttl)
  write(claim, entry)
  if entry.fence > 0 then changed = true end
end

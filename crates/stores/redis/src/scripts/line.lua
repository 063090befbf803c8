local ms -- now, in milliseconds
-- `value` is K's value: false if K is free, and true if it is not a string. `limit`, `units` and
-- `held` (the number of holds) are set while there are shared holders.
local value, limit, units, held
-- How many more claims this call may drop or grant, and whether K must be written.
local steps, changed
local blocked -- the remaining lease of the first waiter that does not fit

local function holder_in(meta)
  if not meta then return nil end
  local fence, ttl, claim, session = string.match(meta, '^1[-+] %d+ (%d+) %d+ (%d+) (%x+) (%S+)')
  return claim, tonumber(ttl), fence, session
end

-- In a cluster, a waiter subscribes in the key's slot, so only one node handles the message. Nodes
-- before 7.0 lack SPUBLISH, and their waiters poll.
local function wake(session, message)
  if string.sub(session, 1, 1) == '{' then
    redis.pcall('SPUBLISH', 'leasehold:wake:' .. session, message)
  else
    redis.call('PUBLISH', 'leasehold:wake:' .. session, message)
  end
end

local function session_in(tail)
  return string.match(tail, '^%S+')
end

-- Returns K's value: false if it does not exist, and true if it is not a string.
local function value_of(K)
  local value = redis.pcall('GET', K)
  return type(value) == 'table' or value
end

-- Returns K's type, such as "hash", or '' if the user may not run TYPE.
local function type_of(K)
  return redis.pcall('TYPE', K).ok or ''
end

local function entry_of(claim)
  local expiry, ttl, units, limit, fence, since, tail =
    string.match(redis.call('HGET', W, claim) or '', '^(%d+) (%d+) (%d+) (%d+) (%d+) (%d+) (.*)$')
  return expiry and {
    expiry = tonumber(expiry), ttl = tonumber(ttl), units = tonumber(units), limit = tonumber(limit),
    fence = tonumber(fence), since = tonumber(since), tail = tail,
  }
end

local function write(claim, entry)
  redis.call('HSET', W, claim, table.concat({
    whole(entry.expiry), whole(entry.ttl), whole(entry.units), whole(entry.limit),
    whole(entry.fence), whole(entry.since), entry.tail,
  }, ' '))
end

-- Whether a queued claim is live. Shared holds expire with K at the latest.
local function lives(entry)
  return entry.expiry > ms and (entry.fence == 0 or limit ~= nil)
end

-- Returns the entry of a live waiter or shared holder.
local function standing(claim)
  local entry = entry_of(claim)
  return entry and lives(entry) and redis.call('ZSCORE', L, claim) and entry or nil
end

-- Removes a live or expired claim from the queue.
local function drop(claim, entry)
  entry = entry or entry_of(claim) or {fence = 1, units = 0}
  redis.call('HDEL', W, claim)
  redis.call('ZREM', L, claim)
  if entry.fence == 0 or redis.call('ZREM', H, claim) == 0 or not limit then return end
  units, held, changed = units - entry.units, held - 1, true
  if held == 0 then value, limit, units = false, nil, 0 end
end

-- Limits each hold to its ttl after the server's clock was set back.
local function clamp()
  spare_memory()
  for _, claim in ipairs(redis.call('ZRANGE', H, 0, -1)) do
    local entry = entry_of(claim)
    if entry and entry.expiry > ms + entry.ttl then
      entry.expiry = ms + entry.ttl
      write(claim, entry)
      redis.call('ZADD', H, int(entry.expiry), claim)
    end
  end
  changed = true
end

-- Parses a value of K without writing anything.
local function parse(found)
  ms = math.floor(now / 1000)
  value, limit, units, held, steps, changed, blocked = found, nil, 0, 0, 64, false, nil
  local of, taken, seen =
    string.match(type(value) == 'string' and value or '', '^leasehold:(%d+):(%d+):(%d+)$')
  if of then limit, units, held = tonumber(of), tonumber(taken), redis.call('ZCARD', H) end
  return tonumber(seen)
end

-- Parses a value of K, and drops expired shared holds.
local function look(found)
  local seen = parse(found)
  if not limit then return end
  if seen > now then clamp() end
  for _, claim in ipairs(redis.call('ZRANGEBYSCORE', H, '-inf', int(ms), 'LIMIT', 0, steps)) do
    drop(claim)
    steps = steps - 1
  end
  if held == 0 then value, limit, units, changed = false, nil, 0, true end
end

-- Writes the shared holders' state to K, which expires with the last of them.
local function save()
  if not changed then return end
  changed = false
  if limit then
    local expiry = tonumber(redis.call('ZREVRANGE', H, 0, 0, 'WITHSCORES')[2])
    redis.call('SET', K, 'leasehold:' .. whole(limit) .. ':' .. whole(units) .. ':' .. whole(now), 'PXAT', int(expiry))
    -- The last hold may expire while this script runs. An expiry in the past would delete H
    -- immediately, and the rest of the script would count holds that it cannot find.
    redis.call('PEXPIRE', H, int(math.max(expiry - ms, 0) + 100))
    last = last or last_fence(read_meta())
    if last then
      redis.call('PEXPIREAT', M, int(math.max(expiry, math.floor(last / 1000)) + FENCE_MEMORY))
    end
  elseif not value then
    redis.call('DEL', K)
  end
end

-- Whether claims with these limits may share a queue. A mutex is compatible with readers and
-- writers, because it is exclusive like a writer.
local function agree(one, other)
  return one == other or math.min(one, other) == 1 and math.max(one, other) == 4294967295
end

-- Whether a claim's units fit alongside the current holds. The smaller limit applies, so a mutex is
-- exclusive.
local function fits(entry)
  return (limit or not value) and units + entry.units <= math.min(limit or entry.limit, entry.limit)
end

-- Grants a claim that fits. Its lease runs from its last heartbeat rather than from now, so a
-- crashed waiter delays the others by one ttl instead of two.
local function grant(claim, entry, old)
  -- This must precede the write to M, which records whether any claims are still queued.
  if entry.limit == 1 and not entry.is_new then drop(claim, entry) end
  local fence = remember(claim, whole(entry.ttl), entry.tail, old)
  if entry.limit == 1 then
    redis.call('SET', K, claim, 'PXAT', int(entry.expiry))
    value = claim
    return fence
  end
  entry.fence, entry.since = tonumber(fence), now
  write(claim, entry)
  redis.call('ZADD', H, int(entry.expiry), claim)
  value, limit = true, math.min(limit or entry.limit, entry.limit)
  units, held, changed = units + entry.units, held + 1, true
  return fence
end

-- Returns the first live waiter, and drops the expired ones ahead of it.
local function first_waiting()
  while steps > 0 do
    local claim = redis.call('ZRANGE', L, held, held)[1]
    if not claim then return nil end
    local entry = entry_of(claim)
    if entry and lives(entry) then return claim, entry end
    drop(claim, entry)
    steps = steps - 1
  end
end

-- Grants free units to the claims at the head of the queue, and notifies all of them except `me`.
-- Returns true if this call ran out of steps, in which case another call must continue.
local function settle(me)
  if value and not limit then return false end
  -- If M is unreadable, grant nothing. enter.lua reports the error.
  last = last or last_fence(read_meta())
  while last and GRANTS do
    local claim, entry = first_waiting()
    if not claim then break end
    if entry.expiry > ms + entry.ttl then
      -- The clock was set back, so this claim's real expiry is unknown.
      drop(claim, entry)
    elseif fits(entry) then
      local fence = grant(claim, entry)
      if claim ~= me then wake(session_in(entry.tail), 'held ' .. claim .. ' ' .. fence) end
    else
      blocked = entry.expiry - ms
      break
    end
    steps = steps - 1
    if value and not limit then break end
  end
  save()
  return steps <= 0
end

-- Settles the queue after a script may have made room. Returns `found`, or {found, 'again'} if
-- another call must continue.
local function settled(found)
  return settle('') and {found, 'again'} or found
end

-- Appends a claim to the queue.
local function join(claim)
  local last_ticket = redis.call('ZREVRANGE', L, 0, 0, 'WITHSCORES')[2] or 0
  redis.call('ZADD', L, int(math.max(last_ticket + 1, now)), claim)
end

local function keep_line(ttl)
  local keep = int(math.max(4 * ttl, redis.call('PTTL', L)))
  redis.call('PEXPIRE', L, keep)
  redis.call('PEXPIRE', W, keep)
end

-- Renews a queued claim's lease.
local function refresh(claim, entry, ttl)
  entry.expiry, entry.ttl = ms + ttl, tonumber(ttl)
  write(claim, entry)
  if entry.fence > 0 then
    redis.call('ZADD', H, int(entry.expiry), claim)
    changed = true
  end
  keep_line(ttl)
end

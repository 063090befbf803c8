-- Takes over a lock in format 1, which releases before 0.3.0 wrote. There, K is the lock and its TTL
-- is the lease. K contains the mutex holder's claim, or "leasehold:limit:units:seen" for shared
-- holders. M is "1- last fence since ttl claim tail", or "1 fence since ttl claim tail" in 0.0.1.
-- L, W and H have today's format, but with TTLs.
--
-- Those releases reject a key whose M has format 2, but their holders can still renew, record their
-- work and release, using K. While they may do so, the holds are *inherited*: M has 0 for `renewed`
-- or `seen`, and K stays authoritative.

local function is_freeze(tail)
  return string.find(tail, '^%S+ %d+ a freeze by .*frozen: ') ~= nil
end

-- Defining a function takes time in every call, so these are only defined when they are needed.
local function format_1()
  -- Reads the holders from K. `hold` is the mutex holder that M names, if any.
  local function read_inherited()
    local value = plain_value()
    local had_shares = limit ~= nil
    limit, inherited = nil, false
    if hold and value == hold.claim then
      local left = redis.call('PTTL', K)
      -- The server's clock was set back, or someone removed the TTL.
      hold.is_overlong = left < 0 or left > tonumber(hold.ttl)
      hold.renewed = hold.is_overlong and now or now + (left - hold.ttl) * 1000
      inherited, mirrored = true, true
      return
    end
    hold, changed = nil, true
    inherited = type(value) == 'string' and string.find(value, '^leasehold:%d+:%-?%d+:%d+$') ~= nil
    if not inherited and not had_shares then return end
    -- Old clients do not update M, so count the units again.
    units, held, mirrored = 0, 0, inherited
    for _, claim in ipairs(redis.call('ZRANGE', H, 0, -1)) do
      local entry = entry_of(claim) or {units = 0}
      units, held = units + entry.units, held + 1
      limit = entry.limit and math.min(limit or entry.limit, entry.limit) or limit
    end
    inherited = inherited and limit ~= nil
  end

  -- Reads format 1. Returns false if M has another format.
  local function read_old()
    if meta then
      local text = string.gsub(meta, '^1 (%d+)', '1+ %1 %1')
      local greatest, fence, since, ttl, claim, tail =
        string.match(text, '^1[-+] (%d+) (%d+) (%d+) (%d+) (%x+) (.*)$')
      if not greatest then return false end
      last = tonumber(greatest)
      hold = {claim = claim, fence = fence, since = since, ttl = int(tonumber(ttl)), tail = tail}
    end
    -- The queue may have outlived M.
    is_old, meta = true, meta or ''
    read_inherited()
    return true
  end

  -- Writes the queue again without TTLs, since the documented ACL has no PERSIST. Drops the waiters
  -- of format 1, who could not renew a grant in format 2. A freeze needs no renewal.
  local function rewrite_queue()
    local all, entries = redis.call('ZRANGE', L, 0, -1, 'WITHSCORES'), {}
    for i = 1, #all, 2 do entries[i] = entry_of(all[i]) end
    local has_old_waiters = is_old and redis.call('PTTL', L) ~= -1
    redis.call('DEL', L, W, H)
    units, held = 0, 0
    for i = 1, #all, 2 do
      local entry = entries[i]
      local holds = entry and entry.fence > 0
      if entry and (holds and limit or not holds and (not has_old_waiters or is_freeze(entry.tail))) then
        redis.call('ZADD', L, all[i + 1], all[i])
        write(all[i], entry)
        if holds then units, held = units + entry.units, held + 1 end
      end
    end
    if held == 0 then limit = nil end
  end

  -- Makes M authoritative, after the last inherited hold has ended or if it is a freeze.
  local function end_inheritance()
    if mirrored then redis.call('DEL', K) end
    inherited, mirrored, changed = false, false, true
    rewrite_queue()
  end

  -- Converts format 1, or updates M after an old client's change.
  local function inherit()
    spare_memory()
    if is_old then
      redis.call('ZADD', D, 'GT', int(last), '', '-' .. int(now), K)
      rewrite_queue()
      is_old, changed = false, true
      local first = hold or limit and entry_of(redis.call('ZRANGE', H, 0, 0)[1])
      if not first or is_freeze(first.tail) then end_inheritance() end
    elseif not inherited then
      end_inheritance()
    end
    if not inherited then return end
    if hold then
      if hold.is_overlong then redis.call('PEXPIRE', K, hold.ttl) end
    else
      -- An old client's renewal sets TTLs that suit its own lease, but keeps a longer one on L and W.
      for _, name in ipairs({L, W, H}) do redis.call('PEXPIRE', name, int(HOUR * 24 * 3653)) end
    end
  end

  return {read = read_old, read_inherited = read_inherited, inherit = inherit, end_inheritance = end_inheritance}
end

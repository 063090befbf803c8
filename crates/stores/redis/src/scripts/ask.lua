-- Evaluates a claim's request. Returns a reply as in enter.lua, or nil and an entry that take()
-- must grant.
local function ask(claim, ttl, mode, tail, share_units, share_limit, meta)
  look(value_of(K))
  local holder, holder_ttl, fence = holder_in(meta)

  if value == claim then
    redis.call('PEXPIRE', K, ttl)
    -- M was deleted along with the hold's fencing token, so issue a new one.
    if holder ~= claim then return remember(claim, ttl, tail) end
    keep_memory(last, ttl)
    return fence
  end

  local entry, there = standing(claim), value
  if entry then refresh(claim, entry, ttl) end
  -- Claims that are already queued go first.
  if settle(claim) then return {'again'} end
  if value == claim then return whole(last) end
  entry = entry and entry_of(claim)
  if entry and entry.fence > 0 then return whole(entry.fence) end
  -- If the claim rejoined, nobody would release it.
  if mode == 'stay' and not entry then return {'gone'} end
  if value ~= there then
    meta = read_meta()
    holder, holder_ttl = holder_in(meta)
  end

  local agreed = limit or (holder == value and 1)
  if not agreed then
    local _, first = first_waiting()
    if steps <= 0 then return {'again'} end
    agreed = first and first.limit
  end
  local wanted = {
    expiry = ms + ttl, ttl = tonumber(ttl), units = tonumber(share_units), limit = tonumber(share_limit),
    fence = 0, since = 0, tail = tail, is_new = true,
  }
  if not entry and agreed and not agree(agreed, wanted.limit) then return {'disagrees', agreed} end

  if GRANTS and not entry and fits(wanted) and redis.call('ZCARD', L) == held then return nil, wanted end

  local left
  if limit then
    -- A claim that needs all units waits for the last hold to expire, and any other for the first.
    local lapse = redis.call(wanted.units == wanted.limit and 'ZREVRANGE' or 'ZRANGE', H, 0, 0, 'WITHSCORES')
    left = lapse[2] - ms
  else
    left = redis.call('PTTL', K)
    if holder == value and (left < 0 or left > holder_ttl) then
      -- The server's clock was set back, or someone removed the TTL. A hold must not outlast its
      -- ttl.
      redis.call('PEXPIRE', K, int(holder_ttl))
      left = holder_ttl
    end
  end

  local rank
  if mode == 'try' then
    -- If the claim was queued, only count the claims ahead of it.
    rank = (redis.call('ZRANK', L, claim) or redis.call('ZCARD', L)) - held
    drop(claim, entry)
    -- The claim may have been blocking the claims behind it.
    if entry then settle('') end
  else
    if not entry then
      join(claim)
      write(claim, wanted)
      keep_line(ttl)
      if meta and string.sub(meta, 1, 2) == '1-' then
        redis.call('SET', M, '1+' .. string.sub(meta, 3), 'KEEPTTL')
      end
    end
    rank = redis.call('ZRANK', L, claim) - held
  end
  -- If a waiter ahead does not fit, its expiry may also let this claim in.
  if limit and rank > 0 and blocked then left = math.min(left, blocked) end

  local first, first_entry = '', ''
  if limit then
    first = redis.call('ZRANGE', L, 0, 0)[1]
    first_entry = redis.call('HGET', W, first) or ''
  end
  -- 'none' is the type of a free key. It means that only the quarantine blocks the claim.
  local ahead = holder == value and meta or not GRANTS and fits(wanted) and 'none' or not limit and type_of(K) or ''
  return {
    mode == 'try' and 'refused' or 'waiting', rank, left, whole(now),
    ahead, first, first_entry,
  }
end

-- Grants the entry that ask() returned.
local function take(claim, ttl, wanted)
  if wanted.limit > 1 then join(claim) end
  local granted = grant(claim, wanted)
  if limit then keep_line(ttl) end
  save()
  return granted
end

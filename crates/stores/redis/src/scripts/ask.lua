-- Evaluates a claim's request, after look(). Returns a reply as in enter.lua, or nil and an entry
-- that take() must grant. The caller must save().
local function ask(claim, ttl, mode, tail, share_units, share_limit)
  if holds_mutex(claim) then
    spare_memory()
    if not stranger then
      extend(ttl)
      return hold.fence
    end
    vacate()
  end

  local entry = meta and standing(claim) or nil
  if entry then refresh(claim, entry, ttl) end
  -- Claims that are already queued go first.
  if settle(claim) then return {'again'} end
  if holds_mutex(claim) then return hold.fence end
  entry = entry and entry_of(claim)
  if entry and entry.fence > 0 then return whole(entry.fence) end
  -- If the claim rejoined, nobody would release it.
  if mode == 'stay' and not entry then return {'gone'} end

  local agreed = limit or hold and 1
  if not agreed and meta then
    local _, first = first_waiting()
    if steps <= 0 then return {'again'} end
    agreed = first and first.limit
  end
  local wanted = {
    expiry = ms + ttl, ttl = ttl + 0, units = share_units + 0, limit = share_limit + 0,
    fence = 0, since = 0, tail = tail, is_new = true,
  }
  if not entry and agreed and not agree(agreed, wanted.limit) then return {'disagrees', agreed} end

  if GRANTS and not entry and fits(wanted) and redis.call('ZCARD', L) == held then return nil, wanted end

  local left = -2
  if limit then
    -- A claim that needs all units waits for the last hold to expire, and any other for the first.
    local lapse = redis.call(wanted.units == wanted.limit and 'ZREVRANGE' or 'ZRANGE', H, '0', '0', 'WITHSCORES')
    left = lapse[2] - ms
  elseif hold then
    left = deadline() - ms
  elseif stranger then
    left = redis.call('PTTL', K)
  end

  local rank
  if mode == 'try' then
    -- If the claim was queued, only count the claims ahead of it.
    rank = (entry and redis.call('ZRANK', L, claim) or redis.call('ZCARD', L)) - held
    if entry then
      drop(claim, entry)
      -- The claim may have been blocking the claims behind it.
      settle('')
    end
  else
    if not entry then
      join(claim)
      write(claim, wanted)
    end
    rank = redis.call('ZRANK', L, claim) - held
  end
  -- If a waiter ahead does not fit, its expiry may also let this claim in.
  if limit and rank > 0 and blocked then left = math.min(left, blocked) end

  local first, first_entry = '', ''
  if limit then
    first = redis.call('ZRANGE', L, '0', '0')[1]
    first_entry = redis.call('HGET', W, first) or ''
  end
  -- 'none' is the type of a free key. It means that only the quarantine blocks the claim.
  local ahead = hold and describe() or not GRANTS and fits(wanted) and 'none' or not limit and plain_type() or ''
  return {
    mode == 'try' and 'refused' or 'waiting', rank, left, whole(now),
    ahead, first, first_entry,
  }
end

-- Grants the entry that ask() returned.
local function take(claim, wanted)
  if wanted.limit > 1 then join(claim) end
  return grant(claim, wanted)
end

-- KEYS: K M L W H for each claim, then the request's tombstone.
-- ARGV: ttl, M's lifetime, then for each claim: claim, tail, units, limit.
-- Returns {0, the fencing tokens} or {the index of the rejected claim, its reply as in enter.lua}.
if GRANTS then
  -- The fast path of enter.lua, if all claims are mutexes and all keys are free.
  local count, absent, alone = (#KEYS - 1) / 5, {KEYS[#KEYS]}, true
  for i = 1, count do
    absent[2 * i], absent[2 * i + 1] = KEYS[5 * i - 4], KEYS[5 * i - 2]
    alone = alone and ARGV[4 * i + 2] == '1'
  end
  if alone and redis.call('EXISTS', unpack(absent)) == 0 then
    local time = redis.call('TIME')
    local fence = time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
    for i = 1, count do
      local meta = redis.call('GET', KEYS[5 * i - 3])
      alone = alone and (not meta or string.sub(meta, 1, 3) == '1- ' and string.sub(meta, 4, 19) < fence)
    end
    if alone then
      local head, fences = '1- ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. ARGV[1] .. ' ', {}
      for i = 1, count do
        local claim = ARGV[4 * i - 1]
        redis.call('SET', KEYS[5 * i - 4], claim, 'PX', ARGV[1])
        redis.call('SET', KEYS[5 * i - 3], head .. claim .. ' ' .. ARGV[4 * i], 'PX', ARGV[2])
        fences[i] = fence
      end
      return {0, fences}
    end
  end
end

-- KEYS: K M L W H D for each claim, then the request's tombstone.
-- ARGV: ttl, then for each claim: claim, tail, units, limit.
-- Returns {0, the fencing tokens} or {the index of the rejected claim, its reply as in enter.lua}.
if GRANTS and not MIRROR then
  -- The fast path of enter.lua, if all claims are mutexes and all keys are free.
  local count, absent, alone = (#KEYS - 1) / 6, {KEYS[#KEYS]}, true
  for i = 1, count do
    absent[2 * i], absent[2 * i + 1] = KEYS[6 * i - 4], KEYS[6 * i - 3]
    alone = alone and ARGV[4 * i + 1] == '1'
  end
  if alone and redis.call('EXISTS', unpack(absent)) == 0 then
    local time, marked = redis.call('TIME'), {}
    local fence = time[1] .. string.sub('00000' .. time[2], -6)
    for i = 1, count do
      local D = KEYS[6 * i]
      -- An earlier claim in the same slot has already raised its last token.
      alone = alone and redis.call('ZADD', D, 'GT', 'CH', fence, '', '-' .. fence, KEYS[6 * i - 5]) == (marked[D] or 2)
      marked[D] = 1
    end
    if alone then
      local middle, fences = ' ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. fence .. ' ' .. ARGV[1] .. ' ', {}
      for i = 1, count do
        redis.call('SET', KEYS[6 * i - 4], '2- ' .. ARGV[4 * i - 2] .. middle .. ARGV[4 * i - 1])
        fences[i] = fence
      end
      return {0, fences}
    end
  end
end

-- KEYS: K M L W H.  ARGV: the maximum number of holders, and of waiters, to return.
-- Returns {now, whether there is a holder outside the queue, pttl of K, M if it describes the
-- current hold or else the type of K, the numbers of omitted holders and omitted waiters, then for
-- each returned claim: claim, ticket, entry}.
now = micros()
parse(value_of(K))
local meta = read_meta()
if is_newer(meta) then return unreadable(meta) end
local holder = holder_in(meta)
local answer = {
  whole(now), value and not limit and 1 or 0, redis.call('PTTL', K), holder and holder == value and meta or type_of(K),
  0, 0,
}

-- Appends the first live claims between the queue positions `from` and `to`. Returns how many
-- claims follow them, live or expired. Those are only counted, because reading thousands of waiters
-- would block the server.
local function show(from, to)
  local left = tonumber(ARGV[1])
  while left > 0 and from < to do
    local some = redis.call('ZRANGE', L, from, math.min(from + left, to) - 1, 'WITHSCORES')
    for i = 1, #some, 2 do
      local entry = entry_of(some[i])
      if entry and lives(entry) then
        left = left - 1
        answer[#answer + 1] = some[i]
        answer[#answer + 1] = whole(tonumber(some[i + 1]))
        answer[#answer + 1] = redis.call('HGET', W, some[i])
      end
    end
    from = from + #some / 2
  end
  return to - from
end

-- Shared holders precede the waiters.
local all = redis.call('ZCARD', L)
local holders = math.min(held, all)
answer[5] = show(0, holders)
answer[6] = show(holders, all)
return answer

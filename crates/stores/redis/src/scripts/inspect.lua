-- KEYS: K M L W H D.  ARGV: the maximum number of holders, and of waiters, to return.
-- Returns {now, whether there is a holder outside the queue, its remaining lease, the mutex holder
-- or else the type of K, the numbers of omitted holders and omitted waiters, then for each returned
-- claim: claim, ticket, entry}.
now = micros()
local failed = read()
if failed then return failed end
local answer = {whole(now), 0, -2, '', 0, 0}
if hold then
  answer = {whole(now), 1, deadline() - ms, describe(), 0, 0}
elseif stranger and not limit then
  answer = {whole(now), 1, redis.call('PTTL', K), plain_type(), 0, 0}
end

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

-- KEYS: K M L W H. ARGV: how many holders and how many waiters to return.
-- Returns {now, whether there is a holder that does not stand in line, pttl of K, M if it describes
-- the present hold, else the type of K, how many other holders and how many other waiters stand in
-- line, then for each returned claim in line: claim, ticket, entry}.
now = micros()
parse(value_of(K))
local meta = read_meta()
if is_newer(meta) then return unreadable(meta) end
local holder = holder_in(meta)
local answer = {
  whole(now), value and not limit and 1 or 0, redis.call('PTTL', K), holder and holder == value and meta or type_of(K),
  0, 0,
}

-- Adds the first living claims between the positions `from` and `to` of the line to the answer.
-- Returns how many claims come after them, dead or alive. These claims are only counted, because
-- thousands may wait, and to read them would keep the server busy.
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

-- The claims that hold beside each other stand before the waiting claims.
local all = redis.call('ZCARD', L)
local holders = math.min(held, all)
answer[5] = show(0, holders)
answer[6] = show(holders, all)
return answer

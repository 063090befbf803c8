-- The functions that all scripts share. For each locked key K the same slot contains:
--   M  string  "1- last fence since ttl claim tail": the present or the last grant, and the last
--              fence that was given out. The last fence is greater than the grant's own fence if
--              the holder reserved more. M begins with "1+" while a claim may stand in line. So a
--              look at M is enough to grant and release a mutex that nobody waits for. Without M
--              the scripts look at the line itself. Commit 2145e984 wrote "1 fence since ttl claim
--              tail". The next format begins with "2".
--   L  zset    claim -> ticket: the line
--   W  hash    claim -> "expiry ttl units limit fence since tail": the data of each claim in line
--   H  zset    claim -> expiry: the claims in line that hold beside each other
-- with tail = "session bytes-of-owner owner-and-note".
--
-- The holder of a mutex (a limit of 1) does not stand in line: K has its claim as the value, and M
-- has its data. Claims that hold beside each other stay at the head of the line, with a fence (a
-- waiting claim has the fence 0). K is then "leasehold:limit:units:seen": the units of all these
-- claims, and the time of this write. K expires with the last of these claims.
--
-- Times: since, ticket and seen are in microseconds, the others in milliseconds. Always use whole()
-- to turn a number into text, because Lua's own conversion turns sixteen digits into 1.7e+15.
-- (Numbers as arguments of redis.call keep seventeen digits.)

local FENCE_MEMORY = 3600000 -- outlives the largest step of the server's clock, in milliseconds

local K, M, L, W, H = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5]
local now -- microseconds
local last -- the last fence, after it was read

-- Allows the script to write even if the server's memory is full. The server refuses the first
-- write of a script if this write may need memory, but no write after the first one
-- (scriptVerifyOOM in Redis' script.c). This first write needs no memory, because it removes a
-- member that never exists.
local function spare_memory()
  redis.call('ZREM', L, '')
end

-- Always sixteen digits, so that a script finds a fence by its position. This costs less than a
-- pattern. Sixteen digits are enough until 2286.
local function whole(number)
  return string.format('%016.0f', number)
end

local function micros()
  local time = redis.call('TIME')
  return time[1] * 1000000 + time[2]
end

-- The value of M in the present format. An older M stays as it is until a script has a reason to
-- write it, so that the clients of 2145e984 in its line can go on until then.
local function present(meta)
  if meta and string.sub(meta, 1, 2) == '1 ' then return '1+ ' .. string.sub(meta, 3, 18) .. string.sub(meta, 2) end
  return meta
end

local function read_meta()
  return present(redis.call('GET', M))
end

-- Whether a later version of leasehold wrote M.
local function is_newer(meta)
  return tonumber(string.match(meta or '', '^(%d%d?%d?)[-+]? ') or 0) > 1
end

-- The error for an M that cannot be read.
local function unreadable(meta)
  return redis.error_reply(is_newer(meta) and 'NEWER meta' or 'CORRUPT meta')
end

-- The last fence. 0 if there was no fence, nil if these scripts did not write M. From 2^53 on,
-- Lua's numbers cannot represent every whole number.
local function last_fence(meta)
  if not meta then return 0 end
  local fence = string.find(meta, '^1[-+] ') and tonumber(string.sub(meta, 4, 19))
  if fence and fence < 9007199254740000 then return fence end
end

local function keep_memory(fence, ttl)
  redis.call('PEXPIREAT', M, math.floor(math.max(now, fence) / 1000) + ttl + FENCE_MEMORY)
end

-- Writes a grant to M, with the next fence. The fence follows the clock, so it does not fall back
-- if M is lost. It is greater than the last fence, so it does not fall back if the clock is set
-- back. A hold that is put back has its `old` fence.
local function remember(claim, ttl, tail, old)
  local since = whole(now)
  local fence, text = now, since
  if old or last >= now then
    fence = old or last + 1
    text = whole(fence)
  end
  local greatest = text
  if last > fence then greatest = whole(last) else last = fence end
  local line = redis.call('EXISTS', L) == 1 and '1+ ' or '1- '
  redis.call('SET', M, line .. greatest .. ' ' .. text .. ' ' .. since .. ' ' .. ttl .. ' ' .. claim .. ' ' .. tail,
    'PXAT', math.floor(last / 1000) + ttl + FENCE_MEMORY)
  return text
end

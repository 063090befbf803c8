-- Shared functions. Each locked key K has these keys in the same slot:
--   M  string  "1- last fence since ttl claim tail": the last fencing token issued, and the current
--              or latest grant. `last` exceeds `fence` if the holder reserved more tokens. The
--              prefix is "1+" while there may be waiters, so M alone is enough to grant and release
--              an uncontended mutex. If M is missing, the scripts check the queue. Commit 2145e984
--              wrote "1 fence since ttl claim tail". The next format starts with "2".
--   L  zset    claim -> ticket: the queue
--   W  hash    claim -> "expiry ttl units limit fence since tail": each queued claim's entry
--   H  zset    claim -> expiry: the shared holders
-- with tail = "session bytes-of-owner owner-and-note".
--
-- A mutex holder (limit 1) is not queued: K contains its claim, and M its data. Shared holders
-- (semaphores, readers and writers) stay at the head of the queue with a fence, which is 0 for
-- waiters. K is then "leasehold:limit:units:seen", with their total units and the time of the
-- write, and expires with the last of them.
--
-- since, ticket and seen are in microseconds, and other times in milliseconds. Always format
-- numbers with whole() or int(). Lua would turn sixteen digits into 1.7e+15, and Redis 7.2.0 to
-- 7.2.4 pass 100000000 to a command as 1e+8.

local FENCE_MEMORY = 3600000 -- milliseconds, longer than the largest step of the server's clock

local K, M, L, W, H = KEYS[1], KEYS[2], KEYS[3], KEYS[4], KEYS[5]
local now -- microseconds
local last -- the last fencing token, once read

-- Lets the script write even if the server is out of memory. The server only checks a script's
-- first write, and only if it may allocate (scriptVerifyOOM in Redis' script.c). Removing a member
-- that never exists allocates nothing.
local function spare_memory()
  redis.call('ZREM', L, '')
end

-- Pads to sixteen digits, so that scripts can find a token by position, which is cheaper than a
-- pattern. That is enough until 2286.
local function whole(number)
  return string.format('%016.0f', number)
end

-- Formats a number as a command's argument. Commands reject whole()'s leading zeros.
local function int(number)
  return string.format('%.0f', number)
end

local function micros()
  local time = redis.call('TIME')
  return time[1] * 1000000 + time[2]
end

-- Converts a value of M to the current format.
local function present(meta)
  if meta and string.sub(meta, 1, 2) == '1 ' then return '1+ ' .. string.sub(meta, 3, 18) .. string.sub(meta, 2) end
  return meta
end

local function read_meta()
  return present(redis.call('GET', M))
end

-- Whether a newer release wrote M.
local function is_newer(meta)
  return tonumber(string.match(meta or '', '^(%d%d?%d?)[-+]? ') or 0) > 1
end

local function unreadable(meta)
  return redis.error_reply(is_newer(meta) and 'NEWER meta' or 'CORRUPT meta')
end

-- Returns the last fencing token: 0 if there is none, or nil if these scripts did not write M. Lua
-- cannot represent every integer from 2^53 up.
local function last_fence(meta)
  if not meta then return 0 end
  local fence = string.find(meta, '^1[-+] ') and tonumber(string.sub(meta, 4, 19))
  if fence and fence < 9007199254740000 then return fence end
end

local function keep_memory(fence, ttl)
  redis.call('PEXPIREAT', M, int(math.floor(math.max(now, fence) / 1000) + ttl + FENCE_MEMORY))
end

-- Writes a grant to M with the next fencing token. The token follows the clock in case M is lost,
-- and exceeds the last token in case the clock is set back. A restored hold keeps its `old` token.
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
    'PXAT', int(math.floor(last / 1000) + ttl + FENCE_MEMORY))
  return text
end

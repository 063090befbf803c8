-- Shared functions. DESIGN.md describes the keys. A script about a lock declares these six, which
-- are in one slot:
--   K  the plain key. It is only written with `share_keys` (MIRROR), and by releases before 0.3.0.
--   M  string  the lock. It exists while the key has a holder or a waiter, and has no TTL.
--              A mutex:   "2- claim renewed last fence since ttl tail"
--              Otherwise: "2+ - seen last limit units", where limit is 0 without shared holders
--              `last` is the last fencing token, which exceeds `fence` if the holder reserved more.
--              A mutex has "2+" instead of "2-" if its release must do more than delete M.
--   L  zset    claim -> ticket: the queue
--   W  hash    claim -> "expiry ttl units limit fence since tail": each queued claim's entry
--   H  zset    claim -> expiry: the shared holders
--   D  zset    the slot's index: K -> when to check the lock, negated so that the locks can be
--              listed alone; a record's name -> its deadline; '' -> the slot's last fencing token
-- with tail = "session bytes-of-owner owner-and-note".
--
-- A mutex holder (limit 1) is not queued, and its lease ends `ttl` after `renewed`. Shared holders
-- (semaphores, readers and writers) stay at the head of the queue with a fence, which is 0 for
-- waiters.
--
-- ttl and expiry are in milliseconds, and other times in microseconds. Always format numbers with
-- whole() or int(). Lua would turn sixteen digits into 1.7e+15, and Redis 7.2.0 to 7.2.4 pass
-- 100000000 to a command as 1e+8. Frequent paths parse a number with `+ 0`, because tonumber() parses
-- it twice.

local HOUR = 3600000 -- milliseconds, longer than the largest step of the server's clock
local MAX_NUMBER = 9007199254740000 -- Lua cannot represent every integer from 2^53 up

local K, M, L, W, H, D = unpack(KEYS, 1, 6)
local now -- microseconds
local now_text -- the same in sixteen digits. Formatting a number costs as much as a command.

-- Lets the script write even if the server is out of memory. The server only checks a script's
-- first write, and only if it may allocate (scriptVerifyOOM in Redis' script.c). Removing a member
-- that never exists allocates nothing.
local function spare_memory()
  redis.call('ZREM', L, '')
end

-- Pads to sixteen digits, so that scripts can find a field by position, which is cheaper than a
-- pattern. That is enough until 2286.
local function whole(number)
  return number == now and now_text or string.format('%016.0f', number)
end

-- Formats a number as a command's argument. Commands reject whole()'s leading zeros.
local function int(number)
  return number == now and now_text or string.format('%.0f', number)
end

local function micros()
  local time = redis.call('TIME')
  now_text = time[1] .. string.sub('00000' .. time[2], -6)
  return time[1] * 1000000 + time[2]
end

-- KEYS: K V W, and the request's tombstone.
-- ARGV: claim, ttl, V's expiry, attempt, proposal, tail, a waiter's ticket or ''.
-- Returns the counter if the claim has this server's vote, or {pttl of K, now, V or '', the number
-- of waiters ahead}. If K is reserved for another claim, its value replaces V.
local there, time = redis.call('MGET', KEYS[1], KEYS[2], KEYS[4]), redis.call('TIME')
if there[3] then return redis.error_reply('LATE request') end
local record, since = there[2], time[1] .. string.sub('000000', #tostring(time[2]) + 1) .. time[2]
local AHEAD = 10000000 -- how far ahead of the clock a client may push the counter, or its ticket

-- Uncontended fast path: K is free, and the proposal is past the clock and all earlier numbers, but
-- not too far. They all have sixteen digits, so they compare correctly as strings.
if not there[1] and since < ARGV[5] and ARGV[5] - since <= AHEAD
  and (not record or string.sub(record, 17, 19) == ' 1-' and string.sub(record, 21, 36) < ARGV[5])
  and (record or redis.call('EXISTS', KEYS[3]) == 0)
  and redis.call('SET', KEYS[1], ARGV[1], 'NX', 'PX', ARGV[2]) then
  redis.call('SET', KEYS[2], ARGV[4] .. ' 1- ' .. ARGV[5] .. ' ' .. ARGV[5] .. ' ' .. since .. ' ' .. ARGV[2]
    .. ' ' .. ARGV[1] .. ' ' .. ARGV[6], 'PXAT', ARGV[3])
  return ARGV[5]
end

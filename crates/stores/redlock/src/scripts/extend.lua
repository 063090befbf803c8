-- KEYS: K V for each claim.  ARGV: ttl, then for each claim: claim, fence, attempt.
-- Returns each claim's counter, or '' if it does not have the vote. Never starts a tenure.
local ttl, now, outcome = ARGV[1], micros(), {}
for i = 1, #KEYS / 2 do
  local K, V, fence = KEYS[2 * i - 1], KEYS[2 * i], tonumber(ARGV[3 * i])
  local record, last, counter, _, stored = tenure_of(ARGV[3 * i - 1], K, V)
  if record then
    redis.call('PEXPIRE', K, ttl)
    if counter < fence then
      last, counter = math.max(last, fence), fence
      stored = with_numbers(record, last, counter)
    end
    -- A failed attempt may have started the tenure. The hold depends on it, so that attempt must
    -- not give it back.
    local attempt = ARGV[3 * i + 1]
    if string.sub(stored, 19, 19) ~= ' ' and attempt > attempt_in(stored) then
      stored = attempt .. string.sub(stored, 17)
    end
    -- An older V keeps its format, so that the client that wrote it can still renew the hold.
    keep(V, stored, now, last, ttl)
    outcome[i] = whole(counter)
  else
    outcome[i] = ''
  end
end
return outcome

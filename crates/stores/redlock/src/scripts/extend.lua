-- KEYS: K V for each claim.  ARGV: ttl, then for each claim: claim, fence, attempt.
-- Returns each claim's counter, or '' if it does not have the vote. Never starts a tenure.
local ttl, now, outcome = ARGV[1], micros(), {}
for i = 1, #KEYS / 2 do
  local K, V, fence = KEYS[2 * i - 1], KEYS[2 * i], tonumber(ARGV[3 * i])
  local record, last, counter = tenure_of(ARGV[3 * i - 1], K, V)
  if record then
    redis.call('PEXPIRE', K, ttl)
    if counter < fence then
      last, counter = math.max(last, fence), fence
      record = with_numbers(record, last, counter)
    end
    -- A failed attempt may have started the tenure. The hold depends on it, so that attempt must
    -- not give it back.
    local attempt = ARGV[3 * i + 1]
    if attempt > attempt_in(record) then record = attempt .. string.sub(record, 17) end
    keep(V, record, now, last, ttl)
    outcome[i] = whole(counter)
  else
    outcome[i] = ''
  end
end
return outcome

-- KEYS: K V of each claim.  ARGV: ttl, then for each: claim, fence.
-- Returns the counter for each claim, or '' if the claim is not there. This script begins no
-- tenure.
local ttl, now, outcome = ARGV[1], micros(), {}
for i = 1, #KEYS / 2 do
  local K, V, fence = KEYS[2 * i - 1], KEYS[2 * i], tonumber(ARGV[2 * i + 1])
  local record, last, counter, _, stored = tenure_of(ARGV[2 * i], K, V)
  if record then
    redis.call('PEXPIRE', K, ttl)
    if counter < fence then
      last, counter = math.max(last, fence), fence
      stored = with_numbers(record, last, counter)
    end
    -- An older V keeps its format, so that its writer can still renew the hold.
    keep(V, stored, now, last, ttl)
    outcome[i] = whole(counter)
  else
    outcome[i] = ''
  end
end
return outcome

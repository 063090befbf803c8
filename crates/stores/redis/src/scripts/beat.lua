-- KEYS: K M L W H of each claim.  ARGV: ttl, then for each: claim, 'held' or 'waiting'.
-- Returns a text: a 1 for each claim that is extended, and a 0 for each claim that is lost. An
-- array would be longer, and the client's driver reads each of its numbers by itself.
spare_memory()
now = micros()
local ttl, outcome = ARGV[1], {}
for i = 1, #KEYS / 5 do
  K, M, L, W, H = KEYS[5 * i - 4], KEYS[5 * i - 3], KEYS[5 * i - 2], KEYS[5 * i - 1], KEYS[5 * i]
  last = nil
  local claim, waiting = ARGV[2 * i], ARGV[2 * i + 1] == 'waiting'
  local found = value_of(K)
  if found == claim then
    redis.call('PEXPIRE', K, ttl)
    local fence = last_fence(read_meta())
    if fence then keep_memory(fence, ttl) end
    outcome[i] = '1'
  else
    look(found)
    local entry = standing(claim)
    if entry and (waiting or entry.fence > 0) then
      refresh(claim, entry, ttl)
      outcome[i] = '1'
    else
      -- This includes a holder that waits in line again, because a failover has forgotten its
      -- grant. It acts until it hears of the loss, so its claim stays in line until it leaves.
      if not entry then drop(claim) end
      outcome[i] = '0'
    end
    settle('')
  end
end
return table.concat(outcome)

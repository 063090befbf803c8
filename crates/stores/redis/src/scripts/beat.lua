-- KEYS: K M L W H for each claim.  ARGV: ttl, then for each claim: claim, 'held' or 'waiting'.
-- Returns a string with 1 for each renewed claim and 0 for each lost one. An array would be larger,
-- and the driver would parse each element separately.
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
      -- This includes a holder that is queued again because a failover lost its grant. It keeps
      -- working until it learns of the loss, so its claim stays queued until it leaves.
      if not entry then drop(claim) end
      outcome[i] = '0'
    end
    settle('')
  end
end
return table.concat(outcome)

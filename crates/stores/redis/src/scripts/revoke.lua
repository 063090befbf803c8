-- KEYS: K M L W H.  ARGV: claim, then 'any', or 'waiter' to spare a holder.
-- Returns the claim's session, or '' if it was not found, wrapped by settled().
-- Only deletes K if M confirms that it is a lock, because other data may look like a claim.
local claim = ARGV[1]
now = micros()
look(value_of(K))
local holder, _, _, session = holder_in(read_meta())
local there = value == claim and holder == claim
local entry = not there and standing(claim) or nil
if ARGV[2] == 'waiter' and not (entry and entry.fence == 0) then return settled('') end
if there then
  redis.call('DEL', K)
  value = false
else
  drop(claim, entry)
  there = entry ~= nil
  session = entry and session_in(entry.tail)
end
if there then wake(session, 'lost ' .. claim) end
return settled(there and session or '')

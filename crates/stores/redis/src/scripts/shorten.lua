-- KEYS: K M L W H D.  ARGV: claim, the short lease.
-- Returns '1' if the claim is waiting, else '0'. Its ttl is unchanged, because a grant copies the
-- ttl to M, and other clients limit the hold to that.
spare_memory()
now = micros()
local entry = not read() and standing(ARGV[1])
if not entry or entry.fence > 0 then return '0' end
entry.expiry = ms + math.min(entry.ttl, tonumber(ARGV[2]))
write(ARGV[1], entry)
return '1'

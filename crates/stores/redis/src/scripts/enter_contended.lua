meta = present(meta)
last = last_fence(meta)
if not last then return unreadable(meta) end
now = micros()
local claim, ttl = ARGV[1], ARGV[2]
local answer, wanted = ask(claim, ttl, ARGV[5] or 'wait', ARGV[4], ARGV[6] or 1, ARGV[7] or 1, meta)
return answer or take(claim, ttl, wanted)

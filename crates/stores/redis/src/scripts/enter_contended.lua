if not is_unused and redis.call('EXISTS', KEYS[7]) == 1 then return {'gone'} end
now, now_text = fence + 0, fence
local failed = look()
if failed then return failed end
local claim = ARGV[1]
local answer, wanted = ask(claim, ARGV[2], ARGV[4] or 'wait', ARGV[3], ARGV[5] or 1, ARGV[6] or 1)
answer = answer or take(claim, wanted)
save()
return answer

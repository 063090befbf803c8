-- Returns how many permits to take if `permits` are available. Mirrors Order::pick in leasehold-core.
-- From ARGV[first] on, there are five numbers per offer (take, step, room, stride, more), ordered by
-- room.
local function pick(permits, first)
  for at = #ARGV - 4, first, -5 do
    local room = tonumber(ARGV[at + 2])
    if room <= permits then
      local steps = math.floor((permits - room) / ARGV[at + 3])
      return ARGV[at] + math.min(steps, tonumber(ARGV[at + 4])) * ARGV[at + 1]
    end
  end
  return 0
end

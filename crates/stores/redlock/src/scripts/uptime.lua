-- Returns the server's uptime in seconds if a restart loses its votes. Returns nil if it has an
-- append-only file, or does not say.
local function info(section)
  -- On Redis 7, this check avoids an ACL LOG entry.
  local can_tell, may = pcall(redis.acl_check_cmd, 'INFO', section)
  local text = (may or not can_tell) and redis.pcall('INFO', section)
  return type(text) == 'string' and text or ''
end
if not string.find(info('persistence'), 'aof_enabled:0', 1, true) then return false end
return tonumber(string.match(info('server'), 'uptime_in_seconds:(%d+)') or '') or false

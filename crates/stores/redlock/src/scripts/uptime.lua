-- Returns the server's uptime in seconds, and 1 if it has an append-only file whose settings the user
-- may be able to read. Returns nil if the server does not say.

-- On Redis 7, this check avoids an ACL LOG entry.
local function may(...)
  local can_tell, is_allowed = pcall(redis.acl_check_cmd, ...)
  return is_allowed or not can_tell
end
local function info(section, field)
  local text = may('INFO', section) and redis.pcall('INFO', section)
  return type(text) == 'string' and tonumber(string.match(text, field .. ':(%d+)') or '')
end
local uptime, has_file = info('server', 'uptime_in_seconds'), info('persistence', 'aof_enabled')
if not (uptime and has_file) then return false end
return { uptime, may('CONFIG', 'GET', 'appendfsync') and has_file or 0 }

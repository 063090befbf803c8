-- Returns the sections of INFO that settings.rs reads, or '' if the user may not run INFO. Checking
-- first keeps the denial out of the ACL LOG on Redis 7.
local can_tell, may = pcall(redis.acl_check_cmd, 'INFO', 'memory')
if can_tell and not may then return '' end
return redis.call('INFO', 'memory') .. redis.call('INFO', 'persistence') .. redis.call('INFO', 'replication')

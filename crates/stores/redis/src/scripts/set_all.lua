-- Writes strings, given as name, value, name, value and so on. One MSET costs less than several
-- SETs, but users may lack that permission, and only Redis 7 and later can tell.
local function set_all(writes)
  if #writes == 0 then return end
  local can_tell, may = pcall(redis.acl_check_cmd, 'MSET', writes[1], '')
  if can_tell and may then return redis.call('MSET', unpack(writes)) end
  for i = 1, #writes, 2 do redis.call('SET', writes[i], writes[i + 1]) end
end

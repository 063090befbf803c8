-- Precedes every script that can grant a lock or report one as lost. Checks that the server's life
-- (life.lua) is the one that the client knows, which is the last ARGV. A flush deletes the key LIFE,
-- and the first client to notice a restart or a promotion changes it. The key is not in KEYS,
-- because it is in another slot.
if redis.pcall('GET', LIFE) ~= table.remove(ARGV) then return redis.error_reply('NEWLIFE here') end

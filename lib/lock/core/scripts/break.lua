-- Reads a lock that is to be removed. Deletes the key of another program, if the key is unchanged. (Holdfast's
-- own locks are released by their nonces instead.)
--   KEYS     the lock
--   ARGV     the nonce behind which holders are listed; then the digests of the values to delete
-- Returns {value, pttl, digest} (parts/read_key.lua), as they were before the deletion.
-- include read_key

local value, pttl = read_key(KEYS[1], false, ARGV[1])
if pttl == -2 or type(value) == 'table' and not value.ok then
  return {value, pttl, ''}
end
local digest = redis.sha1hex(redis.call(type(value) == 'string' and 'GET' or 'DUMP', KEYS[1]))
for i = 2, #ARGV - 1 do
  if digest == ARGV[i] then
    redis.call('DEL', KEYS[1])
  end
end
return {value, pttl, digest}

-- Writes a key, unless somebody with a newer fence has written it before. Runs on the
-- server that has the data, which need not be one of the lock's nodes.
--   KEYS[1]  what is written
--   KEYS[2]  its fence: the newest fence that it was written with
--   ARGV     value, fence, and where the value is to expire its ttl (ms)
-- Returns {1, fence} if written, or {0, newest} if the fence is stale. Fails without writing if the
-- fence or ttl is not an integer from 1 to 2^53-1, or if KEYS[2] holds no number.
local value, ttl = ARGV[1], ARGV[3]

-- Fences are compared as numbers, since '9' > '10' as text. Doubles are exact below 2^53.
local function whole(text)
  local n = string.find(text, '^%d+$') and tonumber(text)
  return n and n >= 1 and n <= 9007199254740991 and n
end

-- 0 is the fence of a lock without fencing: all holders have it, so it would keep nobody out.
local fence = whole(ARGV[2])
if not fence then
  return redis.error_reply('ERR the fence is no whole number from 1 to 2^53-1')
end
if ttl and not whole(ttl) then
  return redis.error_reply('ERR the ttl is no whole number of milliseconds from 1 to 2^53-1')
end

-- include peek
local stored = peek('GET', KEYS[2])
local newest = stored and type(stored) == 'string' and whole(stored)
if stored and not newest then
  -- The newest fence is unknown, so no write is safe.
  return redis.error_reply('ERR the key of the fence holds no number')
end
if newest and fence < newest then
  return {0, newest}
end

-- The fence is written first, so that a failure cannot leave a new value with an old fence. The
-- fence never expires, because every old writer would then be accepted.
if fence ~= newest then
  redis.call('SET', KEYS[2], string.format('%.0f', fence))
end
if ttl then
  redis.call('SET', KEYS[1], value, 'PX', string.format('%.0f', whole(ttl)))
else
  redis.call('SET', KEYS[1], value)
end
return {1, fence}

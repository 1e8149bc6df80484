-- Writes a key, unless somebody with a newer fencing token has written it before. It runs on the server that has the
-- data, which need not be one of the lock's nodes.
--
-- KEYS  the key to write
--       the key that keeps the newest fence with which it was written
-- ARGV  value
--       fence
--       ttl_ms  optional
--
-- Returns {WRITTEN, fence} or {STALE, newest fence}. Fails without writing if a number is invalid.

local STALE, WRITTEN = 0, 1

local data_key, fence_key = KEYS[1], KEYS[2]
local value, fence_text, ttl_text = ARGV[1], ARGV[2], ARGV[3]

-- include read_any_type
--   brings: read_any_type()

-- Returns the number in `text`, or nil unless it is a whole number from 1 to 2^53-1, where Lua's numbers are exact.
-- Fences must be compared as numbers, since '9' > '10' as text.
local function parse_positive(text)
  local number = string.find(text, '^%d+$') and tonumber(text)
  if number and number >= 1 and number < 2 ^ 53 then
    return number
  end
end

-- All holders of a lock without fencing have the fence 0, so accepting 0 would keep no stale writer out.
local fence = parse_positive(fence_text)
if not fence then
  return redis.error_reply('ERR the fence is no whole number from 1 to 2^53-1')
end
local ttl_ms = ttl_text and parse_positive(ttl_text)
if ttl_text and not ttl_ms then
  return redis.error_reply('ERR the ttl is no whole number of milliseconds from 1 to 2^53-1')
end

local stored = read_any_type('GET', fence_key)
local newest_fence = type(stored) == 'string' and parse_positive(stored)
if stored and not newest_fence then
  -- The newest fence is unknown, so no write is safe.
  return redis.error_reply('ERR the key of the fence holds no number')
end
if newest_fence and fence < newest_fence then
  return {STALE, newest_fence}
end

-- The fence is written first, so that a failure cannot leave a new value with an old fence. Its key has no TTL, because
-- every stale writer would be accepted once that key had expired.
if fence ~= newest_fence then
  redis.call('SET', fence_key, string.format('%.0f', fence))
end
if ttl_ms then
  redis.call('SET', data_key, value, 'PX', string.format('%.0f', ttl_ms))
else
  redis.call('SET', data_key, value)
end
return {WRITTEN, fence}

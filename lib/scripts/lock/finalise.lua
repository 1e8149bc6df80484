-- Raises the counters of held locks to the fencing token that their holder is about to get. A token may be used only
-- once a quorum stores it (rule 3).
--
-- KEYS  the guard
--       for each lock: the lock, its fencing counter
-- ARGV  nonce
--       retention_ms  how long counters are kept
--       for each lock: the fence that this server has granted, the final fence
--
-- Returns one of the answers below.

local FINAL = 'FINAL'  -- No counter is below its final fence.
local GONE = 'GONE'    -- A lock is no longer held with this nonce and granted fence. Nothing has changed.

local guard_key = KEYS[1]
local nonce, retention_ms = ARGV[1], ARGV[2]
local lock_count = (#KEYS - 1) / 2

-- include read_any_type
--   brings: read_any_type()
-- include peek_counter
--   brings: peek_counter()

-- Each lock must still have the caller's nonce, and the fence that this server granted. If a counter were raised while
-- another attempt holds the lock, both attempts could end up with the same fence.
for i = 1, lock_count do
  local lock_key, granted_fence = KEYS[2 * i], ARGV[2 * i + 1]
  local value = read_any_type('GET', lock_key)
  if type(value) == 'table' then
    -- A reader or a permit is a field of a hash: the nonce is its name, and its value begins with the fence.
    local holder = read_any_type('HGET', lock_key, nonce)
    value = type(holder) == 'string' and nonce .. ':' .. holder
  end
  local grant = nonce .. ':' .. granted_fence .. ':'
  if not value or string.sub(value, 1, #grant) ~= grant then
    return GONE
  end
end

for i = 1, lock_count do
  local counter_key, final_fence = KEYS[2 * i + 1], tonumber(ARGV[2 * i + 2])
  local counter = peek_counter(counter_key)
  if final_fence > (counter or 0) then
    local largest_counter = tonumber(redis.call('HGET', guard_key, 'hwm')) or 0
    local fence_text = string.format('%.0f', final_fence)
    -- A missing counter defaults to largest_counter. Creating it with a smaller fence would move it backwards.
    if counter or final_fence > largest_counter then
      redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
    end
    if final_fence > largest_counter then
      redis.call('HSET', guard_key, 'hwm', fence_text)
    end
  end
end
return FINAL

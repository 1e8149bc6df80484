-- Raises the counters of held locks to the fences that their holder is about to be given.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     nonce, retention of the counters (ms), then for each lock: c, fence
-- Returns 'FINAL', or 'GONE' with nothing changed.
-- The locks must still have this exact grant. If a counter were raised under another grant, both
-- grants could end up with the same fence.
local nonce, retention = ARGV[1], ARGV[2]
local count = (#KEYS - 1) / 2
-- include peek

for i = 1, count do
  local held = peek('GET', KEYS[2 * i])
  if type(held) == 'table' then
    -- Readers and permits are fields of a hash (parts/holders.lua).
    held = peek('HGET', KEYS[2 * i], nonce)
    held = type(held) == 'string' and nonce .. ':' .. held
  end
  local grant = nonce .. ':' .. ARGV[2 * i + 1] .. ':'
  if type(held) ~= 'string' or string.sub(held, 1, #grant) ~= grant then
    return 'GONE'
  end
end

-- Returns nil if the counter is missing or malformed.
local function read_counter(key)
  local text = peek('GET', key)
  local c = type(text) == 'string' and string.match(text, '^%d+$') and tonumber(text)
  return c and c < 2 ^ 53 and c or nil
end

for i = 1, count do
  local c, fence = read_counter(KEYS[2 * i + 1]), tonumber(ARGV[2 * i + 2])
  if fence > (c or 0) then
    local hwm = tonumber(redis.call('HGET', KEYS[1], 'hwm')) or 0
    local digits = string.format('%.0f', fence)
    -- A missing counter counts as the high-water mark, so writing a smaller fence would lower it.
    if c or fence > hwm then
      redis.call('SET', KEYS[2 * i + 1], digits, 'PX', retention)
    end
    if fence > hwm then
      redis.call('HSET', KEYS[1], 'hwm', digits)
    end
  end
end
return 'FINAL'

-- Blocks new readers and permits on behalf of a writer that polls. Such a writer has no entry in the locks' queues, so
-- without the block, new readers and permits would overtake it (S3).
--
-- KEYS  the guard, the node's metadata hash, which this script does not read
--       for each lock: the lock, its fencing counter
-- ARGV  duration_ms  how long the block lasts at least, or END_BLOCK
--
-- Returns 'OK'.

local END_BLOCK = '0'  -- In place of a duration: end the block.

local duration_ms = ARGV[1]
local lock_count = (#KEYS - 1) / 2

for i = 1, lock_count do
  local counter_key = KEYS[2 * i + 1]
  local block_key = string.gsub(counter_key, 'holdfast:fence:', 'holdfast:wanted:', 1)
  if duration_ms == END_BLOCK then
    redis.call('DEL', block_key)
  elseif redis.call('PTTL', block_key) < tonumber(duration_ms) then
    redis.call('SET', block_key, '1', 'PX', duration_ms)
  end
end
return 'OK'

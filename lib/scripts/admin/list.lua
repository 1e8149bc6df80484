-- Reads many locks. Changes nothing.
--
-- KEYS  the locks
--       their queues, in the same order
-- ARGV  hash_tag  what this node's keys begin with, or ''
--
-- Returns {value, left_ms, value, left_ms, ..., queue_lengths}:
--   value, left_ms  See parts/read_key.lua. There is a pair for as many locks as fit into a reply, and at least one.
--   queue_lengths   An array with a number for each of these locks. It is empty if none of the queues exists.

local lock_count = #KEYS / 2
local hash_tag = ARGV[#ARGV]

-- include read_any_type
--   brings: read_any_type()
-- include read_key
--   brings: read_key(), reserve_reply_bytes(), reply_bytes_left, BYTES_PER_ELEMENT
-- include queue_length
--   brings: queue_length()

local ANY_HOLDERS = nil  -- As read_key()'s after_nonce: list a sample of the holders, not a page of them.
local IS_QUICK = true    -- As read_key()'s is_quick: read only the start of a long value.

local may_have_queues = redis.pcall('EXISTS', unpack(KEYS, lock_count + 1)) ~= 0  -- Also true if EXISTS is refused.

local answer, queue_lengths = {}, {}
for i = 1, lock_count do
  local value, left_ms = read_key(KEYS[i], ANY_HOLDERS, IS_QUICK)
  if reply_bytes_left < 0 then
    break
  end
  answer[2 * i - 1] = value
  answer[2 * i] = left_ms
  if may_have_queues then
    local queue_key = KEYS[lock_count + i]
    queue_lengths[i] = queue_length(queue_key)
    reserve_reply_bytes(BYTES_PER_ELEMENT)
  end
end
answer[#answer + 1] = queue_lengths
return answer

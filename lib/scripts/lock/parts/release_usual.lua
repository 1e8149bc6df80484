-- The shortcut of release.lua for a usual call, or for one lease with several locks. If each lock has its lease's nonce
-- and fence, and nobody waits for it, one DEL releases them all. In all other cases, this part changes nothing, and
-- `usual_answers` is false.
--
-- Takes:   RELEASED, is_usual_call, lock_count, lock_keys, values, queues
-- Defines: usual_answers

local usual_answers = not queues and (is_usual_call or #ARGV == lock_count + 2) and {RELEASED}
if usual_answers then
  local nonce, fence_index = ARGV[1], 3
  for i = 1, lock_count do
    local value, fence = values[i], ARGV[fence_index]
    if not value or string.find(value, nonce .. ':' .. fence .. ':', 1, true) ~= 1 then
      usual_answers = false
      break
    end
    fence_index = fence_index + 1
    if is_usual_call then  -- The next lock belongs to another lease, whose nonce comes before its fence.
      usual_answers[i] = RELEASED
      nonce = ARGV[fence_index]
      fence_index = fence_index + 1
    end
  end
end
if usual_answers then
  redis.call('DEL', unpack(lock_keys))
end

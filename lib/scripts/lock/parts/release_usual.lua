-- The shortcut of release.lua for a usual call. If each lock has its lease's nonce and fence, and nobody waits for it,
-- one DEL releases them all. In all other cases, this part changes nothing, and `usual_answers` is false.
--
-- Takes:   RELEASED, is_usual_call, lock_count, lock_keys, values, queues
-- Defines: usual_answers

local usual_answers = is_usual_call and not queues and {false}
if usual_answers then
  local nonce = ARGV[1]
  for i = 1, lock_count do
    local value, fence, next_nonce = values[i], ARGV[2 * i + 1], ARGV[2 * i + 2]
    if not value or string.find(value, nonce .. ':' .. fence .. ':', 1, true) ~= 1 then
      usual_answers = false
      break
    end
    usual_answers[i] = RELEASED
    nonce = next_nonce
  end
end
if usual_answers then
  redis.call('DEL', unpack(lock_keys))
end

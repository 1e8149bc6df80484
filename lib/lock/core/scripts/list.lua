-- Reads many locks. Changes nothing.
--   KEYS     the locks
-- Returns {value, pttl, ...} (parts/read_key.lua) for as many keys as fit into a reply, and at least for one.
-- include read_key

local answers = {}
for i, key in ipairs(KEYS) do
  local value, pttl = read_key(key, true)
  if room < 0 then
    break
  end
  answers[2 * i - 1], answers[2 * i] = value, pttl
end
return answers

-- Takes:   guard_key
-- Defines: count_locks()

-- Counts the locks in KEYS, which has the guard, pairs of a lock and its counter, and then holdfast:guard:waits. Any
-- further keys are listed only for proxies that forbid a script to use undeclared keys.
local function count_locks()
  local MIN_WAITS_KEY_INDEX = 4  -- After the guard, a lock and its counter.
  local waits_key = guard_key .. ':waits'
  for index = #KEYS, MIN_WAITS_KEY_INDEX, -1 do
    if KEYS[index] == waits_key then
      return (index - 2) / 2
    end
  end
  return (#KEYS - 1) / 2  -- KEYS may end with the last counter.
end

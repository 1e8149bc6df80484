-- Counts the locks in KEYS. KEYS has the guard, pairs of a lock and its counter, and then `waits_key`. Any further keys
-- are listed only for proxies that forbid a script to use undeclared keys. The script derives their names itself.
--
-- Takes:   guard_key
-- Defines: waits_key, lock_count

local waits_key = guard_key .. ':waits'  -- Exists for 10 minutes after anybody has waited on this server.

-- KEYS is {guard, lock, counter, lock, counter, ..., waits_key, ...}, and may end before `waits_key`. Search for that
-- key to find where the pairs of a lock and its counter end.
local MIN_WAITS_KEY_INDEX = 4  -- The lowest index of `waits_key` in KEYS: after the guard, a lock and its counter.
local last_counter_index = #KEYS
for index = #KEYS, MIN_WAITS_KEY_INDEX, -1 do
  if KEYS[index] == waits_key then
    last_counter_index = index - 1
    break
  end
end
local lock_count = (last_counter_index - 1) / 2

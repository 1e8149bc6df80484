-- Counts the locks in KEYS: the guard, pairs of a lock and its counter, and then `waits_key`. Any further keys are only
-- declared, for proxies that allow a script no others. The script derives their names itself.
--
-- Takes:   guard_key
-- Defines: waits_key, lock_count

local waits_key = guard_key .. ':waits'  -- Exists for 10 minutes after anybody has waited on this server.

local last_counter_index = #KEYS
for index = #KEYS, 4, -1 do
  if KEYS[index] == waits_key then
    last_counter_index = index - 1
    break
  end
end
local lock_count = (last_counter_index - 1) / 2

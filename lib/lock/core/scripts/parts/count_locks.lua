-- Counts the locks in KEYS. KEYS has the guard, pairs of a lock and its counter, and then `waits_key`. Any further keys
-- are listed only for proxies that forbid a script to use undeclared keys. The script derives their names itself.
--
-- Takes:   guard_key
-- Defines: waits_key, lock_count

local waits_key = guard_key .. ':waits'  -- Exists for 10 minutes after anybody has waited on this server.

-- The last counter stands just before `waits_key`, or at the end of KEYS if the caller has left that key out.
local FIRST_POSSIBLE_INDEX = 4  -- The guard, a lock and its counter always come before `waits_key`.
local last_counter_index = #KEYS
for index = #KEYS, FIRST_POSSIBLE_INDEX, -1 do
  if KEYS[index] == waits_key then
    last_counter_index = index - 1
    break
  end
end
local lock_count = (last_counter_index - 1) / 2

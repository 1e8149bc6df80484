-- Shows evicted locks to list.lua, whose KEYS are the locks, and then as many queues.
--
-- Wraps: list

-- The parameter may replace the global `redis` with one that shows evicted keys (parts/view_shadows.lua).
local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
-- include view_locks
--   brings: run_with_evicted_locks()

return run_with_evicted_locks({unpack(KEYS, 1, #KEYS / 2)})

-- Shows an evicted lock to inspect.lua, which lists KEYS.
--
-- Wraps: inspect

-- The parameter may replace the global `redis` with one that shows evicted keys (parts/view_shadows.lua).
local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
-- include view_locks
--   brings: run_with_evicted_locks()

local lock_key = KEYS[1]
return run_with_evicted_locks({lock_key})

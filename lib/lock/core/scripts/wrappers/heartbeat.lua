-- Protects the schedulers' heartbeats. heartbeat.lua lists KEYS and ARGV.
--
-- Wraps: heartbeat

-- The parameter may replace the global `redis` with one that shows evicted keys (parts/view_shadows.lua).
local function run_script(redis)
  -- include the script
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
local heartbeats_key = KEYS[1]
local wants_to_write = #ARGV > 2
-- include run_on_job_keys
--   brings: run_on_job_keys()

return run_on_job_keys({job_keys = {heartbeats_key}}, wants_to_write)

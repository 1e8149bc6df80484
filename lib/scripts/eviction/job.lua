-- Protects a job's keys. job.lua lists KEYS and ARGV.
--
-- Wraps: job

-- The parameter may replace the global `redis` with one that shows evicted keys (parts/view_shadows.lua).
local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
local lock_key, entries_key, record_key = KEYS[2], KEYS[3], KEYS[4]
local wants_to_write = #ARGV > 5
-- include run_on_job_keys
--   brings: run_on_job_keys()
-- include limit_keys
--   brings: limit_keys_of()

KEYS.are_protected = true  -- job.lua checks this (E1).
local keys = {locks = {lock_key}, limits = limit_keys_of({lock_key}), job_keys = {entries_key, record_key}}
return run_on_job_keys(keys, wants_to_write)

-- Protects the keys of a script whose KEYS are the guard, a job's lock and its run records.
--
-- Wraps: fire, ended, withdraw

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key, lock_key, entries_key = KEYS[1], KEYS[2], KEYS[3]
-- include run_on_job_keys
--   brings: run_on_job_keys()

KEYS.are_protected = true  -- fire.lua checks this (E1).
local WANTS_TO_WRITE = true
return run_on_job_keys({locks = {lock_key}, job_keys = {entries_key}}, WANTS_TO_WRITE)

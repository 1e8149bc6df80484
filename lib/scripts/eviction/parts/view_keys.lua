-- Takes:   guard_key, LOCK_TABLE, JOB_TABLE, STRING_SHADOW, BLOCKER_SHADOW, bucket_field(), open_table(),
--          parse_shadow(), read_clock_ms()
-- Defines: view_keys()

-- include look_up_keys
--   brings: look_up_keys()
-- include view_shadows
--   brings: redis_with_evicted_keys()

-- For a script that only reads. `keys` has the optional lists `locks`, `limits` and `job_keys`. Returns a replacement
-- for the table `redis` in which the evicted ones exist (E11), and the keys' lookups (parts/look_up_keys.lua).
local function view_keys(keys)
  local lookups = {}
  local function add_lookups(shadows, kind, keys_of_kind)
    for _, key in ipairs(shadows and keys_of_kind or {}) do
      lookups[#lookups + 1] = {key = key, kind = kind, shadow_table = shadows}
    end
  end
  local lock_table = keys.locks and open_table(LOCK_TABLE, {})
  add_lookups(lock_table, 'lock', keys.locks)
  add_lookups(lock_table, 'limit', keys.limits)
  add_lookups(keys.job_keys and open_table(JOB_TABLE, {}), 'job', keys.job_keys)
  look_up_keys(lookups)
  return redis_with_evicted_keys(lookups), lookups
end

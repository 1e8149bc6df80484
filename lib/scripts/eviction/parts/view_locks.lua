-- Takes:   guard_key, run_script()
-- Defines: run_with_evicted_locks()

-- include clock
--   brings: read_clock_ms()
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT, bucket_field()
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, STRING_SHADOW, BLOCKER_SHADOW, open_table(), parse_shadow()
-- include view_keys
--   brings: view_keys()
-- include limit_keys
--   brings: limit_keys_of()

-- Runs a script that only reads. It sees the evicted ones among these locks and their numbers of permits (E11).
local function run_with_evicted_locks(lock_keys)
  local server = view_keys({locks = lock_keys, limits = limit_keys_of(lock_keys)})
  return run_script(server)
end

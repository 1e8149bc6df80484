-- Takes:   guard_key, run_script()
-- Defines: run_on_job_keys()

-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()

-- Runs a script that reads `keys`, and may write them. A read needs no permission to write. `keys` is as
-- parts/protect.lua takes it, but may have locks beside its job_keys.
local function run_on_job_keys(keys, wants_to_write)
  if wants_to_write then
    local function run_with_locks(server)
      if not keys.locks then
        return run_script(server)
      end
      return run_protected({locks = keys.locks, limits = keys.limits}, run_script)
    end
    return run_protected({job_keys = keys.job_keys, is_close_enough = keys.is_close_enough}, run_with_locks)
  end

  -- include clock
  --   brings: read_clock_ms()
  -- include shadow_format
  --   brings: LOCK_TABLE, JOB_TABLE, STRING_SHADOW, BLOCKER_SHADOW, open_table(), parse_shadow()
  -- include view_keys
  --   brings: view_keys()
  local server, lookups = view_keys(keys)
  local answer = run_script(server)
  -- A key that was written without a wrapper has no shadow, and may never be written again (E11).
  local kept_keys = {}
  for _, lookup in ipairs(lookups) do
    if lookup.kind == 'job' and not lookup.lost then
      kept_keys[#kept_keys + 1] = lookup.key
    end
  end
  pcall(run_protected, {job_keys = kept_keys, is_close_enough = keys.is_close_enough})
  return answer
end

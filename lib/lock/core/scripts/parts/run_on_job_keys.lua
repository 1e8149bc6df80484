-- Takes:   guard_key, run_script()
-- Defines: run_on_job_keys()

-- include clock
--   brings: read_clock_ms()
-- include bucket_fields
--   brings: LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_fields()
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, open_table(), parse_shadow()
-- include shadow_table
--   brings: load_buckets(), format_shadow(), replace_shadow(), save_table()
-- include run_protected
--   brings: run_protected(), find_evicted(), update_shadows()
-- include view_shadows
--   brings: redis_with_evicted_keys()

-- Runs a script that reads `keys` (parts/find_evicted.lua), and may write them. A read needs no permission to write.
local function run_on_job_keys(keys, wants_to_write)
  if wants_to_write then
    return run_protected(keys)
  end
  local watched = find_evicted(keys)
  local answer = run_script(redis_with_evicted_keys(watched))

  -- A key that was written without a wrapper has no shadow, and may never be written again (E11).
  local job_entries = {}
  for _, entry in ipairs(watched) do
    if entry.kind == 'job' and not entry.lost then
      job_entries[#job_entries + 1] = entry
    end
  end
  pcall(update_shadows, job_entries)
  return answer
end

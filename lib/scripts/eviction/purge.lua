-- Removes the shadows of the deleted keys. Of these, only numbers of permits have one.
--
-- Wraps: purge

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()

return run_protected({locks = {}, limits = KEYS}, run_script)

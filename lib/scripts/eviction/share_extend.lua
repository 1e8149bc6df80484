-- Protects the locks of readers and permits while they are extended.
--
-- Wraps: share_extend

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_on_shares
--   brings: run_on_shares()

return run_on_shares()

-- Protects locks of any mode while their owner is changed. KEYS are the guard and the locks.
--
-- Wraps: set_owner

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()

return run_protected({locks = {unpack(KEYS, 2)}}, run_script)

-- Restores an evicted lock before it is read or deleted, and removes the shadow of a deleted one.
--
-- Wraps: break

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()
-- include limit_keys
--   brings: limit_keys_of()

return run_protected({locks = KEYS, limits = limit_keys_of(KEYS)}, run_script)

-- Takes:   guard_key, HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: run_protected()

-- parts/protect.lua explains this function.
local function run_protected(keys, run)
  local given_hashes = false
  -- include protect
  --   brings: result
  return result
end

-- Gives a shadow to the kept locks and the numbers of permits that have none, because they were written before shadows
-- were turned on. No other script may touch them for days (E11).
--
-- Takes:   guard_key
-- Defines: copy_idle_keys()

-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()
-- include kept_nonce
--   brings: is_kept_nonce()

-- The keys must exist. Other locks are left to their next extension. Their holders may not know of the shadows yet, and
-- would release them without a wrapper.
local function copy_idle_keys(lock_keys, limit_keys)
  local NONCE_LENGTH = 32
  local kept_keys = {}
  for _, key in ipairs(lock_keys) do
    local nonce = redis.pcall('GETRANGE', key, '0', NONCE_LENGTH - 1)  -- Another program's value may be huge.
    if type(nonce) == 'string' and is_kept_nonce(nonce) then
      kept_keys[#kept_keys + 1] = key
    end
  end
  run_protected({locks = kept_keys, limits = limit_keys})
end

-- Protects the locks of a script whose KEYS are the guard, pairs of a lock and its counter, and any further keys. Also
-- protects the locks' numbers of permits, because each handover may grant a permit.
--
-- Wraps: finalise, finish, repair, share_resize

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()
-- include limit_keys
--   brings: hash_tag, limit_keys_of()

local lock_keys = {}
for i = 2, #KEYS - 1, 2 do
  local lock_key, next_key = KEYS[i], KEYS[i + 1]
  local counter_key = hash_tag .. 'holdfast:fence:' .. string.sub(lock_key, #hash_tag + 1)
  if next_key ~= counter_key then
    break
  end
  lock_keys[#lock_keys + 1] = lock_key
end
return run_protected({locks = lock_keys, limits = limit_keys_of(lock_keys)}, run_script)

-- Protects the locks of readers and permits. parts/share_call.lua lists KEYS and ARGV.
--
-- Takes:   guard_key, run_script(), HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: run_on_shares()

-- include run_protected
--   brings: run_protected()
-- include limit_keys
--   brings: hash_tag, limit_keys_of()

local function run_on_shares()
  -- The number of permits matters to the leases of permits, and to locks with a queue, whose handover may grant one.
  local FIRST_LIMIT_INDEX, ARGUMENTS_BEFORE_FENCES = 10, 6
  local PTTL_NO_KEY = -2
  local locks_per_lease = ARGV[7]
  local needs_limits = false
  for index = FIRST_LIMIT_INDEX, #ARGV, ARGUMENTS_BEFORE_FENCES + locks_per_lease do
    local limit, slot = ARGV[index], ARGV[index + 1]
    needs_limits = needs_limits or limit ~= '0' or slot ~= '0'
  end
  local lock_keys, is_listed = {}, {}  -- The leases of a call often share their lock.
  for i = 2, #KEYS, 2 do
    local lock_key = KEYS[i]
    if not is_listed[lock_key] then
      is_listed[lock_key] = true
      lock_keys[#lock_keys + 1] = lock_key
      local queue_key = hash_tag .. 'holdfast:wait:' .. string.sub(lock_key, #hash_tag + 1)
      needs_limits = needs_limits or redis.pcall('PTTL', queue_key) ~= PTTL_NO_KEY
    end
  end
  return run_protected({locks = lock_keys, limits = needs_limits and limit_keys_of(lock_keys)}, run_script)
end

-- Protects locks and their numbers of permits while they are handed over. leave.lua lists KEYS and ARGV.
--
-- Wraps: leave

-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()

-- Shortcut for the usual call: it releases one lock, without a pause of the queue or a deadline (E10).
local HAND_OVER = '0'  -- A value of the argument `mode`.
local mode = ARGV[6]
local is_one_handover = #KEYS == 5 and #ARGV == 7 and mode == HAND_OVER
if is_one_handover then
  -- include leave_one
  --   brings: leave_one()
  local answer = leave_one()
  if answer then
    return answer
  end
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include count_locks
--   brings: count_locks()
-- include run_protected
--   brings: run_protected()
-- include limit_keys
--   brings: limit_keys_of()

local lock_keys = {}
for i = 1, count_locks() do
  lock_keys[i] = KEYS[2 * i]
end
return run_protected({locks = lock_keys, limits = limit_keys_of(lock_keys)}, run_script)

-- Protects single exclusive locks from eviction while they are taken. acquire.lua lists KEYS and ARGV, and
-- parts/given_buckets.lua the further arguments.
--
-- Wraps: acquire

local lock_count = (#ARGV - 6) / 3

-- Shortcut for a call in which no lock is evicted (E10).
-- include grant_usual
--   brings: grant_usual()
local can_queue = #KEYS > 2 * lock_count + 1
local answer, is_sweep_due, odd_keys = grant_usual(lock_count, can_queue, ARGV[#ARGV])
if answer and not is_sweep_due and not odd_keys then
  return answer
end

local function run_script(redis)
  local ARGV = {unpack(ARGV, 1, 2 * lock_count + 5)}  -- luacheck: ignore 211
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- include run_protected
--   brings: run_protected()

if not answer then
  local lock_keys = {}
  for i = 1, lock_count do
    lock_keys[i] = KEYS[2 * i]
  end
  return run_protected({locks = lock_keys, are_exclusive = true}, run_script)
end
if odd_keys then
  run_protected({locks = odd_keys})
end
if is_sweep_due then
  -- include sweep_locks
  --   brings: sweep_locks()
  sweep_locks()
end
return answer

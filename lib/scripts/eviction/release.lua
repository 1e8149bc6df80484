-- Protects exclusive locks from eviction until they are released. release.lua lists KEYS and ARGV.
-- parts/given_buckets.lua lists the further arguments.
--
-- Wraps: release

local usual_lock_count = ARGV[2] == 'usual' and (#ARGV - 2) / 3

local function run_script(redis)
  local ARGV = usual_lock_count and {unpack(ARGV, 1, 2 * usual_lock_count + 1)} or ARGV  -- luacheck: ignore 211
  -- include WRAPPED_SCRIPT
end

-- Shortcut for a usual call in which no lock is evicted (E10).
local answer, odd_keys
if usual_lock_count then
  -- include release_shadowed
  --   brings: release_shadowed()
  answer, odd_keys = release_shadowed(usual_lock_count)
  if answer and not odd_keys then
    return answer
  end
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()

if answer then
  -- include run_protected
  --   brings: run_protected()
  run_protected({locks = odd_keys})
  return answer
end
-- include count_locks
--   brings: count_locks()
local lock_keys = {nil, nil}  -- A table that need not grow is faster.
for i = 1, usual_lock_count or count_locks() do
  lock_keys[i] = KEYS[2 * i]
end
local keeps_values = false
-- include protect_exclusive
--   brings: result
return result

-- Protects exclusive locks from eviction until they are released. release.lua lists KEYS and ARGV.
--
-- Wraps: release

local RELEASED = -1  -- An answer of release.lua.
local guard_key = KEYS[1]
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_field()

-- Shortcuts for the usual call, in which each lease holds one lock that has its shadow, and for which nobody waits
-- (E10). In all other cases, they change nothing and return nil.
local is_one_lock = #ARGV == 3 and #KEYS == 4
if is_one_lock then
  -- include release_one
  --   brings: release_one()
  if release_one() then
    return RELEASED
  end
end

-- include count_locks
--   brings: waits_key, lock_count
-- include release_many
--   brings: release_many()
local answer = release_many()
if answer then
  return answer
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

-- include shadows
--   brings: run_protected()

local lock_keys = {}
for i = 1, lock_count do
  lock_keys[i] = KEYS[2 * i]
end
return run_protected({locks = lock_keys})

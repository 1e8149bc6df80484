-- Protects exclusive locks while they are extended. extend.lua lists KEYS and ARGV, and
-- parts/given_buckets.lua the further arguments.
--
-- Wraps: extend

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()

local lock_keys = {unpack(KEYS, 2)}
local keeps_values = true
-- include protect_exclusive
--   brings: result
return result

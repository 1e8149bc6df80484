-- Protects sets of exclusive locks from eviction while they are taken. acquire_all.lua lists KEYS and ARGV, and
-- parts/given_buckets.lua the further arguments.
--
-- Wraps: acquire_all

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()

local lock_keys = {nil, nil}  -- A table that need not grow is faster.
for i = 2, #KEYS, 2 do
  lock_keys[i / 2] = KEYS[i]
end
local keeps_values = false
-- include protect_exclusive
--   brings: result
return result

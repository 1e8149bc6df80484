-- Runs a script that changes only its caller's exclusive locks. ARGV ends with the arguments that
-- parts/given_buckets.lua lists, which the script does not see. parts/protect.lua explains keeps_values and `result`.
--
-- Takes:   guard_key, lock_keys, keeps_values, run_script(), HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: result

local hashes_index = #ARGV
local first_index = hashes_index - #lock_keys
-- If a proxy has put a prefix in front of the keys, the guard's key differs.
local are_hashes_right = string.find(ARGV[hashes_index], guard_key, 1, true) == 1
local keys = {
  locks = lock_keys,
  are_exclusive = true,
  keeps_values = keeps_values,
  fields = are_hashes_right and {unpack(ARGV, first_index, hashes_index - 1)},
}
local given_hashes = are_hashes_right and ARGV[hashes_index]
for index = hashes_index, first_index, -1 do
  ARGV[index] = nil  -- luacheck: ignore 122
end

local run = run_script
-- include protect
--   brings: result

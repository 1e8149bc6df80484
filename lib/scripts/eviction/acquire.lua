-- Protects single exclusive locks from eviction while they are taken. acquire.lua lists KEYS and ARGV.
--
-- Wraps: acquire

local guard_key = KEYS[1]
local attempt_count = (#KEYS - 1) / 2
local MAX_FENCE_LEAD_US = 86400 * 1000000  -- How far ahead a proposed fence may be (parts/check_attempts.lua).
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_field()

-- Shortcuts for the usual call, in which each lock is free, has no shadow, and gets the proposed fence (E10). They
-- return the script's answer. In all other cases, they change nothing and return nil.
local answer
if attempt_count == 1 then
  -- include grant_one
  --   brings: grant_one()
  answer = grant_one()
else
  -- include grant_many
  --   brings: grant_many()
  answer = grant_many()
end
if answer then
  return answer
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

-- include shadows
--   brings: run_protected()

local lock_keys = {}
for i = 1, attempt_count do
  lock_keys[i] = KEYS[2 * i]
end
return run_protected({locks = lock_keys})

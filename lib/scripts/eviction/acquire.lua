-- Protects single exclusive locks from eviction while they are taken. acquire.lua lists KEYS and ARGV.
--
-- Wraps: acquire

local guard_key = KEYS[1]
local lock_count = math.floor((#KEYS - 1) / 2)
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_field()

-- Shortcut for one attempt, whose lock is free and has neither a shadow nor a queue (E10).
local answer, is_sweep_due
if lock_count == 1 then
  -- include grant_one
  --   brings: grant_one()
  answer, is_sweep_due = grant_one(KEYS[4])
  if answer and not is_sweep_due then
    return answer
  end
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

-- Shortcut for a call in which no lock is evicted (E10).
-- include given_buckets
--   brings: lock_keys, read_buckets()
local odd_keys = {}  -- The locks whose shadows the shortcut leaves to update_shadows().
if not answer then
  -- include grant_many
  --   brings: grant_many()
  answer, is_sweep_due = grant_many()
  if answer and not is_sweep_due and #odd_keys == 0 then
    return answer
  end
end

-- include shadows
--   brings: LOCK_TABLE, run_protected(), sweep(), look_up_keys(), update_shadows()

if not answer then
  return run_protected({locks = lock_keys})
end
update_shadows(look_up_keys({locks = odd_keys}))
if is_sweep_due then
  sweep(LOCK_TABLE)
end
return answer

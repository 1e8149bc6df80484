-- Protects exclusive locks from eviction until they are released. release.lua lists KEYS and ARGV.
--
-- Wraps: release

local RELEASED = -1  -- An answer of release.lua.
local guard_key = KEYS[1]
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_field()

-- Shortcut for one lease that holds one lock, which has its shadow and no queue (E10).
local is_one_lock = #ARGV == 3 and #KEYS == 4
if is_one_lock then
  local lock_key, recent_waiters_key = KEYS[2], KEYS[4]
  local nonce, fence = ARGV[1], ARGV[3]
  local found = redis.call('MGET', lock_key, recent_waiters_key)
  local value, anybody_waits = found[1], found[2]
  -- include latest_shadow
  --   brings: without_latest_shadow()
  local field, older_shadows, new_counts = without_latest_shadow(lock_key, value, nonce, fence)
  -- include find_queues
  --   brings: find_queues()
  if field and not (anybody_waits and find_queues(1)) then
    -- DEL comes first: a server whose memory is full allows it, and then allows HSET.
    redis.call('DEL', lock_key)
    redis.call('HSET', guard_key, 'shadows', new_counts, field, older_shadows)
    return RELEASED
  end
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

-- Shortcut for leases of one lock each, none of which is evicted (E10).
-- include count_locks
--   brings: lock_count
-- include given_buckets
--   brings: lock_keys, read_buckets()
local odd_keys = {}  -- The locks whose shadows the shortcut leaves to update_shadows().
-- include release_many
--   brings: release_many()
local answer = release_many()
if answer and #odd_keys == 0 then
  return answer
end

-- include shadows
--   brings: run_protected(), look_up_keys(), update_shadows()

if not answer then
  return run_protected({locks = lock_keys})
end
update_shadows(look_up_keys({locks = odd_keys}))
return answer

-- Hashing and formatting are slow in scripts. So a call with several locks may end with an argument that does this work
-- (E10). This part removes it, so that the wrapped script does not see it. It consists of:
--   "buckets:"
--   for each lock, the first digits of its SHA-1
--   for each lock, the field of its bucket in a table that has not grown
--
-- Takes:   guard_key, lock_count, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: lock_keys, read_buckets()

local GIVEN_LABEL = 'buckets:'
local HASH_DIGITS = 7             -- As in bucket_field().
local BUCKETS_OF_NEW_TABLE = 256  -- As in admit.lua.
local given = lock_count > 1 and string.sub(ARGV[#ARGV], 1, #GIVEN_LABEL) == GIVEN_LABEL and table.remove(ARGV)

local lock_keys = {}
for i = 1, lock_count do
  lock_keys[i] = KEYS[2 * i]
end

-- Returns the digits that the client has given for the lock at this position.
local function given_hash(position)
  local last_index = #GIVEN_LABEL + position * HASH_DIGITS
  return string.sub(given, last_index - HASH_DIGITS + 1, last_index)
end

-- Returns the field of each lock's bucket.
local function lock_bucket_fields(bucket_count)
  -- A proxy may have put a prefix in front of the keys. Then the first hash is wrong, like all others.
  local is_usable = given and given_hash(1) == string.sub(redis.sha1hex(lock_keys[1]), 1, HASH_DIGITS)
  local fields = {}
  if is_usable and bucket_count == BUCKETS_OF_NEW_TABLE then
    local next_field = string.gmatch(string.sub(given, #GIVEN_LABEL + lock_count * HASH_DIGITS + 1), 'l%d+')
    for i = 1, lock_count do
      fields[i] = next_field()
    end
    return fields
  end
  for i = 1, lock_count do
    fields[i] = bucket_field(lock_keys[i], LOCK_BUCKET_FORMAT, bucket_count, is_usable and given_hash(i))
  end
  return fields
end

-- Returns nil if the guard has no shadows. Otherwise returns the table of locks as {bucket_count, shadow_count,
-- swept_second}, the field of each lock's bucket, and the text of each lock's bucket, which is false if it is missing.
local function read_buckets()
  local counts, swept_second = unpack(redis.call('HMGET', guard_key, 'shadows', 'shadows_swept'))
  if not counts then
    return nil
  end
  local bucket_count, shadow_count = string.match(counts, '^(%d+):(%d+)$')
  local shadows = {bucket_count = bucket_count + 0, shadow_count = shadow_count + 0, swept_second = swept_second}
  local fields = lock_bucket_fields(shadows.bucket_count)
  return shadows, fields, redis.call('HMGET', guard_key, unpack(fields))
end

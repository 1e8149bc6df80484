-- A server that lacks memory evicts keys. So the guard holds a copy of each key that safety depends on: its shadow
-- (docs/internals/eviction.md). The shadows form two hash tables, whose buckets are fields of the guard (E5).
--
-- A table's own field is "bucket_count:shadow_count". A bucket is a series of shadows, the latest first:
--   <expiry_ms, 13 digits><type><length of the key>:<length of the value>:<key><value>
--
-- Takes:   guard_key, LOCK_BUCKET_FORMAT
-- Defines: LOCK_TABLE, JOB_TABLE, JOB_BUCKET_FORMAT, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, open_table(),
--          parse_shadow()

local LOCK_TABLE = 'shadows'     -- For locks and permit limits.
local JOB_TABLE = 'job_shadows'  -- For run records, job records and heartbeats.
local JOB_BUCKET_FORMAT = 'j%d'

-- The types of a shadow.
local STRING_SHADOW = 's'
local HASH_SHADOW = 'h'  -- The value has a line for each field of the hash, and one for each value.
-- The lock is held, but this shadow does not list its holders. With an empty value, they are unknown (E6). Otherwise
-- the value is their summary, and further shadows list them (parts/holder_pages.lua).
local BLOCKER_SHADOW = 'b'

-- Returns the table with this name, or nil if the guard has no shadows. Of its buckets, it reads only those in the list
-- `fields`.
local function open_table(name, fields)
  local reply = redis.call('HMGET', guard_key, name, name .. '_swept', unpack(fields))
  local counts, swept_second = reply[1], reply[2]
  if not counts then
    return nil
  end
  local bucket_count, shadow_count = string.match(counts, '^(%d+):(%d+)$')
  shadow_count = shadow_count + 0
  local buckets = {}
  for i = 1, #fields do
    buckets[fields[i]] = reply[i + 2] or ''
  end
  return {
    name = name,
    field_format = name == LOCK_TABLE and LOCK_BUCKET_FORMAT or JOB_BUCKET_FORMAT,
    bucket_count = bucket_count + 0,
    shadow_count = shadow_count,
    swept_second = tonumber(swept_second),  -- See parts/sweep.lua.
    buckets = buckets,  -- The text of each bucket that has been read, by its field.
    changes = {nil, nil, nil, nil},  -- Fields and their new texts in turn, as HSET takes them. It has room for two.
    stored_count = shadow_count,
  }
end

-- Parses the shadow that begins at the index `start` of a bucket. Returns the index behind it, its key, its expiry, its
-- type, and the index of its value.
local function parse_shadow(bucket, start)
  local expiry_ms, shadow_type, key_length, value_length, key_start =
    string.match(bucket, '^(%d+)(%a)(%d+):(%d+):()', start)
  local value_start = key_start + key_length
  local key = string.sub(bucket, key_start, value_start - 1)
  return value_start + value_length, key, expiry_ms + 0, shadow_type, value_start
end

-- Changes the buckets of a table of shadows (parts/shadow_format.lua).
--
-- Takes:   guard_key, bucket_field(), parse_shadow()
-- Defines: put_shadow(), save_table()

-- Gives the key this shadow, or none if shadow_type is nil. The bucket at `field` must be loaded. If that changes, it
-- also loses its shadows that have expired before now_ms.
local function put_shadow(shadows, field, key, now_ms, shadow_type, value, expiry_ms)
  -- An expiry that is worked out from the TTL varies a little. Storing each variation would slowly lengthen the lock.
  local MAX_EARLY_MS, MAX_LATE_MS = 1, 50
  local bucket = shadows.buckets[field]
  local new_bucket = ''
  local count_change = 0
  local start = 1
  while start <= #bucket do
    local next_start, other_key, old_expiry_ms, old_type, value_start = parse_shadow(bucket, start)
    local is_similar = other_key == key and old_type == shadow_type and
      old_expiry_ms >= expiry_ms - MAX_EARLY_MS and old_expiry_ms <= expiry_ms + MAX_LATE_MS
    if is_similar and string.sub(bucket, value_start, next_start - 1) == value then
      return
    end
    if other_key == key or old_expiry_ms < now_ms then
      count_change = count_change - 1
    else
      new_bucket = new_bucket .. string.sub(bucket, start, next_start - 1)
    end
    start = next_start
  end
  if shadow_type then
    -- The expiry is formatted in two halves: %f is slow, and %d has only 32 bits on some servers.
    local low_digits = expiry_ms % 1000000
    local header = string.format('%07d%06d%s%d:%d:', (expiry_ms - low_digits) / 1000000, low_digits, shadow_type,
                                 #key, #value)
    new_bucket = header .. key .. value .. new_bucket
    count_change = count_change + 1
  elseif count_change == 0 then
    return
  end
  shadows.shadow_count = shadows.shadow_count + count_change
  shadows.buckets[field] = new_bucket
  local changes = shadows.changes
  local length = #changes
  changes[length + 1], changes[length + 2] = field, new_bucket
end

-- Writes the changed buckets to the guard, after adding buckets if the table has become too full.
local function save_table(shadows)
  local changes = shadows.changes
  if #changes == 0 then
    return
  end
  -- include bucket_load
  --   brings: MAX_SHADOWS_PER_BUCKET
  while shadows.shadow_count > MAX_SHADOWS_PER_BUCKET * shadows.bucket_count do
    -- include split_bucket
    --   brings: split_next_bucket()
    split_next_bucket(shadows)
  end

  local MAX_ARGUMENTS = 1000  -- unpack() fails beyond 8,000.
  if shadows.shadow_count ~= shadows.stored_count then
    local length = #changes
    changes[length + 1] = shadows.name
    changes[length + 2] = string.format('%d:%d', shadows.bucket_count, shadows.shadow_count)
  end
  for first = 1, #changes, MAX_ARGUMENTS do
    local last = #changes < first + MAX_ARGUMENTS and #changes or first + MAX_ARGUMENTS - 1
    local reply = redis.pcall('HSET', guard_key, unpack(changes, first, last))
    if type(reply) == 'table' then
      -- include write_guard
      --   brings: write_guard()
      write_guard(unpack(changes, first, last))
    end
  end
end

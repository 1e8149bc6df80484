-- Takes:   guard_key, bucket_field(), parse_shadow()
-- Defines: find_shadow()

-- Loads the key's bucket into shadows.buckets, unless it is there. Returns the key's shadow as a table
-- {expiry_ms, type, value} or nil, and the bucket's field. The shadow may have expired. A caller that knows the field
-- may pass it.
local function find_shadow(shadows, key, field)
  field = field or bucket_field(key, shadows.field_format, shadows.bucket_count)
  local bucket = shadows.buckets[field] or redis.call('HGET', guard_key, field) or ''
  shadows.buckets[field] = bucket
  local start = 1
  while start <= #bucket do
    local next_start, other_key, expiry_ms, shadow_type, value_start = parse_shadow(bucket, start)
    if other_key == key then
      local value = string.sub(bucket, value_start, next_start - 1)
      return {expiry_ms = expiry_ms, type = shadow_type, value = value}, field
    end
    start = next_start
  end
  return nil, field
end

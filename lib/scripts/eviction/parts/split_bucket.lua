-- Takes:   guard_key, parse_shadow(), bucket_field()
-- Defines: split_next_bucket()

-- Adds a bucket to a table of shadows, and moves into it the shadows that now belong there. They all come from one
-- older bucket, whose number is the new one's without its highest bit.
local function split_next_bucket(shadows)
  local new_number = shadows.bucket_count
  local _, bit_count = math.frexp(new_number)
  local old_field = string.format(shadows.field_format, new_number - 2 ^ (bit_count - 1))
  local new_field = string.format(shadows.field_format, new_number)
  local bucket = shadows.buckets[old_field] or redis.call('HGET', guard_key, old_field) or ''
  shadows.bucket_count = new_number + 1

  local texts = {[old_field] = '', [new_field] = ''}
  local start = 1
  while start <= #bucket do
    local next_start, key = parse_shadow(bucket, start)
    local field = bucket_field(key, shadows.field_format, shadows.bucket_count)
    texts[field] = texts[field] .. string.sub(bucket, start, next_start - 1)
    start = next_start
  end
  for _, field in ipairs({old_field, new_field}) do
    shadows.buckets[field] = texts[field]
    table.insert(shadows.changes, field)
    table.insert(shadows.changes, texts[field])
  end
end

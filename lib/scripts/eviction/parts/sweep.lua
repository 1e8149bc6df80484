-- Removes expired shadows from buckets that no call touches (E13). Two fields of the guard belong to each table:
--   <table>_cursor  the number of the next bucket to sweep
--   <table>_swept   the Unix second of the latest sweep, or '' if the next call should go on with it
--
-- Takes:   guard_key, open_table(), put_shadow(), save_table()
-- Defines: sweep_table()

-- include write_guard
--   brings: write_guard()

-- Sweeps a batch of buckets, from the one with this number on. Returns the number of the next bucket, and how many
-- bytes it has read and freed.
local function sweep_batch(table_name, number, now_ms)
  local BUCKETS_PER_BATCH = 64
  local NO_KEY = nil
  local shadows = open_table(table_name, {})
  local fields = {}
  for i = 1, math.min(BUCKETS_PER_BATCH, shadows.bucket_count) do
    fields[i] = string.format(shadows.field_format, number % shadows.bucket_count)
    number = number + 1
  end

  local read_bytes, freed_bytes, empty_fields = 0, 0, {}
  for i, bucket in ipairs(redis.call('HMGET', guard_key, unpack(fields))) do
    if bucket then
      local field = fields[i]
      shadows.buckets[field] = bucket
      put_shadow(shadows, field, NO_KEY, now_ms)
      read_bytes = read_bytes + #bucket
      freed_bytes = freed_bytes + #bucket - #shadows.buckets[field]
      if shadows.buckets[field] == '' then
        empty_fields[#empty_fields + 1] = field
      end
    end
  end
  save_table(shadows)

  -- HDEL is optional. Asking first keeps a refusal out of the ACL log. Servers before Redis 7.0 cannot be asked.
  if #empty_fields > 0 and (not redis.acl_check_cmd or redis.acl_check_cmd('HDEL', guard_key, 'field')) then
    redis.pcall('HDEL', guard_key, unpack(empty_fields))
  end
  return number % shadows.bucket_count, read_bytes, freed_bytes
end

-- Sweeps one batch of a table, and further ones for as long as much of each has expired.
local function sweep_table(table_name, now_ms)
  local MAX_BATCHES, MAX_READ_BYTES = 16, 500000
  local MIN_EXPIRED_SHARE = 0.25
  local cursor_field = table_name .. '_cursor'
  local number = tonumber(redis.call('HGET', guard_key, cursor_field)) or 0
  local swept_second, all_read_bytes = '', 0
  for _ = 1, MAX_BATCHES do
    local read_bytes, freed_bytes
    number, read_bytes, freed_bytes = sweep_batch(table_name, number, now_ms)
    all_read_bytes = all_read_bytes + read_bytes
    if freed_bytes <= MIN_EXPIRED_SHARE * read_bytes then
      swept_second = string.format('%.0f', math.floor(now_ms / 1000))
      break
    elseif all_read_bytes >= MAX_READ_BYTES then
      break
    end
  end
  write_guard(cursor_field, number, table_name .. '_swept', swept_second)
end

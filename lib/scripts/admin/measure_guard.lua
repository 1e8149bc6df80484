-- Estimates how much memory the guard takes for its shadows. Changes nothing. Unlike MEMORY USAGE, it needs no further
-- ACL permission. It reads at most 256 buckets of each table, which are all buckets unless the table has grown.
--
-- KEYS  the guard
--
-- Returns the number of bytes, or nil if the guard has no shadows.

local guard_key = KEYS[1]
-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, open_table()

local MAX_READ_BUCKETS = 256
local BYTES_PER_FIELD = 56      -- What a field of a hash costs besides its value.
local ALLOCATOR_ROUNDING = 1.1

local bytes = 0
for _, table_name in ipairs({LOCK_TABLE, JOB_TABLE}) do
  local shadows = open_table(table_name, {})
  if not shadows then
    return nil
  end
  -- The sample is spread evenly, because split buckets are smaller than others, and a sweep may be half done.
  local sample_size = math.min(shadows.bucket_count, MAX_READ_BUCKETS)
  local step = shadows.bucket_count / sample_size
  for i = 0, sample_size - 1 do
    local bucket = redis.call('HGET', guard_key, string.format(shadows.field_format, math.floor(i * step)))
    if bucket then
      bytes = bytes + step * (BYTES_PER_FIELD + ALLOCATOR_ROUNDING * #bucket)
    end
  end
end
return bytes

-- Lists the keys of the shadows after the last page of SCAN, so that a scan finds evicted keys too (E11). It lists them
-- even if they exist, because SCAN may have missed a key that has been restored since.
--
-- A scan for locks also gives shadows to the idle keys that it passes, if it may write.
--
-- KEYS and ARGV are those of scan.lua. The cursor "shadows:<number>" stands for a bucket. A page of shadows has a
-- fourth element, 1, which says that the caller must apply the pattern.
--
-- Wraps: scan

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
local key_start = KEYS[1]
local cursor, name_pattern, scanned = ARGV[1], ARGV[2], ARGV[3]

local FIRST_AND_LAST_CURSOR = '0'
local BUCKET_CURSOR = 'shadows:'

local first_bucket = string.match(cursor, '^' .. BUCKET_CURSOR .. '(%d+)$')
if not first_bucket then
  local page = run_script(redis)
  if scanned == 'locks' and not page.err then
    -- include copy_idle_keys
    --   brings: copy_idle_keys()
    -- include limit_keys
    --   brings: limit_keys_of()
    -- include scan_pattern
    --   brings: PAGE_SIZES, scan_pattern()
    -- A semaphore without holders has only its number of permits. So the same part of the server is scanned for those.
    local limit_pattern = scan_pattern(limit_keys_of({key_start})[1], name_pattern)
    local limit_page = redis.call('SCAN', cursor, 'MATCH', limit_pattern, 'COUNT', PAGE_SIZES[1])
    local lock_keys, limit_keys = page[2], limit_page[2]
    pcall(copy_idle_keys, lock_keys, limit_keys)
  end
  if page[1] == FIRST_AND_LAST_CURSOR then
    page[1] = BUCKET_CURSOR .. 0
  end
  return page
end

-- include bucket_field
--   brings: LOCK_BUCKET_FORMAT
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, open_table(), parse_shadow()
-- include clock
--   brings: read_clock_ms()

-- The limits of a page. They keep it short, and its reply within the client's limits (scan.lua).
local MAX_BUCKETS = 256
local MAX_BYTES_READ = 500000
local MAX_KEYS = 300
local MAX_KEY_BYTES = 20000
local IS_UNFILTERED = 1

local shadows = open_table(scanned == 'jobs' and JOB_TABLE or LOCK_TABLE, {})
if not shadows then
  return {FIRST_AND_LAST_CURSOR, {}, #key_start, IS_UNFILTERED}
end

-- A split moves shadows only to a bucket with a larger number, so the scan misses none.
local now_ms = read_clock_ms()
local keys, key_bytes, bytes_read = {}, 0, 0
local number = tonumber(first_bucket)
local end_number = math.min(number + MAX_BUCKETS, shadows.bucket_count)
while number < end_number and #keys < MAX_KEYS and key_bytes < MAX_KEY_BYTES and bytes_read < MAX_BYTES_READ do
  local bucket = redis.call('HGET', guard_key, string.format(shadows.field_format, number)) or ''
  local start = 1
  while start <= #bucket do
    local next_start, key, expiry_ms = parse_shadow(bucket, start)
    if expiry_ms >= now_ms and string.sub(key, 1, #key_start) == key_start then
      keys[#keys + 1] = key
      key_bytes = key_bytes + #key
    end
    start = next_start
  end
  bytes_read = bytes_read + #bucket
  number = number + 1
end

local next_cursor = FIRST_AND_LAST_CURSOR
if number < shadows.bucket_count then
  next_cursor = BUCKET_CURSOR .. number
end
return {next_cursor, keys, #key_start, IS_UNFILTERED}

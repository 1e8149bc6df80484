-- Finds one page of keys. Changes nothing.
--
-- KEYS  key_start     what the keys begin with, in front of the name
-- ARGV  cursor        as for SCAN
--       name_pattern  as for SCAN's MATCH
--       scanned       'locks' or 'jobs'. Only eviction/scan.lua uses it.
--       this node's hash tag, which is not used
--
-- Returns {next_cursor, {key, ...}, length of key_start}, or an error. Keys that are far too long for a lock are left
-- out.

local MAX_KEY_LENGTH = 3000
-- A large reply would delay the locks on the same connection. So it has a budget of bytes, from which each key takes
-- its length plus a fixed amount. That also limits the number of elements.
local MAX_REPLY_BYTES = 62000
local BYTES_PER_ELEMENT = 64

local key_start = KEYS[1]
local cursor, name_pattern = ARGV[1], ARGV[2]

-- include scan_pattern
--   brings: PAGE_SIZES, scan_pattern()
local key_pattern = scan_pattern(key_start, name_pattern)

for _, page_size in ipairs(PAGE_SIZES) do
  local page = redis.pcall('SCAN', cursor, 'MATCH', key_pattern, 'COUNT', page_size)
  if page.err then
    return redis.error_reply(page.err .. ' (SCAN needs +scan)')
  end

  local next_cursor, keys = page[1], page[2]
  local bytes_left = MAX_REPLY_BYTES
  for i = #keys, 1, -1 do
    if #keys[i] > MAX_KEY_LENGTH then
      table.remove(keys, i)
    else
      bytes_left = bytes_left - #keys[i] - BYTES_PER_ELEMENT
    end
  end
  if bytes_left >= 0 then
    return {next_cursor, keys, #key_start}
  end
end
return redis.error_reply('ERR SCAN returns too many keys at once')

-- Finds one page of keys. Changes nothing.
--   KEYS     the start of the keys, in front of the name
--   ARGV     cursor, pattern of the names
-- Returns {cursor, {key, ...}, length of the start}. Keys that are far too long for a lock are left out.
local pattern = string.gsub(KEYS[1], '[%*%?%[%]\\]', '\\%0') .. ARGV[2]

-- A page takes less than a millisecond. If it does not fit into a reply (parts/read_key.lua), a smaller one is tried.
for _, count in ipairs({300, 20, 1}) do
  local page = redis.pcall('SCAN', ARGV[1], 'MATCH', pattern, 'COUNT', count)
  if page.err then
    return redis.error_reply(page.err .. ' (SCAN needs +scan)')
  end
  local keys, room = page[2], 62000
  for i = #keys, 1, -1 do
    if #keys[i] > 3000 then
      table.remove(keys, i)
    else
      room = room - #keys[i] - 64
    end
  end
  if room >= 0 then
    return {page[1], keys, #KEYS[1]}
  end
end
return redis.error_reply('ERR SCAN returns too many keys at once')

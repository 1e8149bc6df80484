-- Decides how the readers or permits of a lock are copied (E6, E14).
--
-- Takes:   HASH_SHADOW, BLOCKER_SHADOW, is_marked()
-- Defines: shadow_of_holders()

-- Returns whether the clients of all these holders can restore them from pages. `holders` maps nonces to their holders,
-- or to false for those that have left.
local function all_read_pages(holders)
  local PAGES_NONCE_MARK = 'e71c9a6e5bd3'
  for nonce, holder in pairs(holders) do
    if holder and string.sub(nonce, 1, #PAGES_NONCE_MARK) ~= PAGES_NONCE_MARK then
      return false
    end
  end
  return true
end

-- Returns the holders that the script has written or removed (parts/watch_holders.lua), as all_read_pages() takes them.
local function read_written_holders(lookup)
  local holders = {}
  for field in pairs(lookup.written_fields) do
    if field ~= 'holders' then
      holders[field] = redis.call('HGET', lookup.key, field)
    end
  end
  return holders
end

-- Returns the type and the value of the shadow of a lock that is no string, or nil if it needs none. If the holders
-- belong on pages, also sets the members of the lookup that parts/write_pages.lua takes.
-- `summary` is the server's reply for the field `holders`, which begins with "count:" (parts/holders.lua).
local function shadow_of_holders(lookup, summary, may_write_all_pages)
  local MAX_HOLDERS_WITHOUT_PAGES = 8
  local MAX_LISTED_HOLDERS = 256
  local count = type(summary) == 'string' and tonumber(string.match(summary, '^(%d+):'))
  if not count then
    return nil
  end
  if count > MAX_LISTED_HOLDERS then
    return BLOCKER_SHADOW, ''
  end
  local written_holders = lookup.written_fields and read_written_holders(lookup)
  if written_holders and all_read_pages(written_holders) then
    lookup.new_holders = written_holders
    return BLOCKER_SHADOW, summary
  end

  local hash = redis.pcall('HGETALL', lookup.key)
  if hash.err then
    return BLOCKER_SHADOW, ''
  end
  local holders, has_marked_holder = {}, false
  for i = 1, #hash, 2 do
    holders[hash[i]] = hash[i + 1]
    has_marked_holder = has_marked_holder or is_marked(hash[i])
  end
  holders.holders = nil  -- The summary.
  if not has_marked_holder then
    return nil
  end
  if may_write_all_pages and count > MAX_HOLDERS_WITHOUT_PAGES and all_read_pages(holders) then
    lookup.new_holders = holders
    lookup.has_all_holders = true
    return BLOCKER_SHADOW, summary
  end
  return HASH_SHADOW, table.concat(hash, '\n')
end

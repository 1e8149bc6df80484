-- Takes:   guard_key
-- Defines: PAGE_COUNT, page_key()

local PAGE_COUNT = 64

-- Returns the key of a page (parts/holder_pages.lua). No such key exists. It begins like a tombstone, so that it is
-- never listed as a lock.
local function page_key(lock_key, number)
  return guard_key .. string.format(':revoked:page:%d:', number) .. lock_key
end

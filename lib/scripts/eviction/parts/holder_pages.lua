-- A shadow is written as a whole. So the readers or permits of a lock with many holders are spread over further
-- shadows, its pages, and a call writes only the pages of the holders that it changes (E14). A page has a line for each
-- nonce, and one for its holder.
--
-- Takes:   guard_key, find_shadow()
-- Defines: PAGE_COUNT, page_key(), all_page_keys(), read_pages()

-- include page_key
--   brings: PAGE_COUNT, page_key()

local function all_page_keys(lock_key)
  local keys = {}
  for number = 0, PAGE_COUNT - 1 do
    keys[#keys + 1] = page_key(lock_key, number)
  end
  return keys
end

-- Returns what a single shadow of the lock's hash would have as its value.
local function read_pages(lookup)
  local texts = {'holders\n' .. lookup.shadow.value .. '\n'}
  for _, key in ipairs(all_page_keys(lookup.key)) do
    local page = find_shadow(lookup.shadow_table, key)
    texts[#texts + 1] = page and page.value
  end
  return table.concat(texts)
end

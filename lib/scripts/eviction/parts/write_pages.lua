-- Takes:   guard_key, HASH_SHADOW, bucket_field(), parse_shadow(), put_shadow()
-- Defines: write_pages()

-- include find_shadow
--   brings: find_shadow()
-- include holder_pages
--   brings: PAGE_COUNT, page_key(), all_page_keys()

-- Writes new_holders to the lock's pages. It maps nonces to their holders, or to false for those that have left. With
-- has_all_holders, all others have left too. expiry_ms is that of the lock, which no holder outlasts.
local function write_pages(lookup, new_holders, has_all_holders, expiry_ms, now_ms)
  local shadows = lookup.shadow_table
  local keys, new_lines = {}, {}
  for nonce, holder in pairs(new_holders) do
    local key = page_key(lookup.key, tonumber(string.sub(nonce, -2), 16) % PAGE_COUNT)
    if not new_lines[key] then
      keys[#keys + 1] = key
      new_lines[key] = ''
    end
    if holder then
      new_lines[key] = new_lines[key] .. nonce .. '\n' .. holder .. '\n'
    end
  end
  if has_all_holders then
    keys = all_page_keys(lookup.key)
  end

  local function drop_if_changed(nonce)
    return new_holders[nonce] ~= nil and ''  -- With false, string.gsub() keeps the lines.
  end
  for _, key in ipairs(keys) do
    local lines = new_lines[key] or ''
    local old_page, field = find_shadow(shadows, key)
    if old_page and not has_all_holders then
      lines = lines .. string.gsub(old_page.value, '(%x+)\n[^\n]*\n', drop_if_changed)
    end
    put_shadow(shadows, field, key, now_ms, lines ~= '' and HASH_SHADOW or nil, lines, expiry_ms)
  end
end

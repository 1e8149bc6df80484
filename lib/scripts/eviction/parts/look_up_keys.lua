-- Finds the shadows of keys, and the content of those keys that the server has evicted (E3).
--
-- Takes:   guard_key, STRING_SHADOW, BLOCKER_SHADOW, bucket_field(), parse_shadow(), read_clock_ms()
-- Defines: look_up_keys()

-- include find_shadow
--   brings: find_shadow()

-- Completes a list of lookups. Each is a table with these members:
--   key, shadow_table
--   kind       'lock', 'limit' or 'job'
--   field      optionally, that of the key's bucket
-- If the key has a shadow, this function adds:
--   shadow     see find_shadow()
--   has_pages  whether further shadows list the lock's holders (parts/holder_pages.lua)
--   is_read    false if the key is a limit that cannot be read
--   lost       only if the key was evicted: {left_ms, text} for a string, or {left_ms, hash} with fields and values in
--              turn
local function look_up_keys(lookups)
  local PTTL_NO_KEY = -2
  local missing = {}
  for _, lookup in ipairs(lookups) do
    local shadow = find_shadow(lookup.shadow_table, lookup.key, lookup.field)
    if shadow then
      lookup.shadow = shadow
      lookup.has_pages = shadow.type == BLOCKER_SHADOW and shadow.value ~= ''
      -- Most locks need no limit. So an error in reading it, as while a cluster moves the slot, is left to the script.
      local call = lookup.kind == 'limit' and redis.pcall or redis.call
      local left_ms = call('PTTL', lookup.key)
      lookup.is_read = type(left_ms) == 'number'
      if left_ms == PTTL_NO_KEY then
        missing[#missing + 1] = lookup
      end
    end
  end

  if #missing > 0 then
    -- Redis pays for each function definition in each call, and most calls find all their keys.
    -- include lost_content
    --   brings: lost_content()
    local now_ms = read_clock_ms()
    for _, lookup in ipairs(missing) do
      lookup.lost = lost_content(lookup, now_ms)
    end
  end
end

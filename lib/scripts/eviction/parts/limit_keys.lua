-- Takes:   guard_key
-- Defines: hash_tag, limit_keys_of()

-- On a cluster, the guard's key begins with a hash tag. So do all other keys of its node.
local hash_tag = string.sub(guard_key, 1, -1 - #'holdfast:guard')

-- Returns the keys that have the numbers of permits of these locks (parts/store_limit.lua).
local function limit_keys_of(lock_keys)
  local limit_keys = {}
  for i, lock_key in ipairs(lock_keys) do
    limit_keys[i] = hash_tag .. 'holdfast:limit:' .. string.sub(lock_key, #hash_tag + 1)
  end
  return limit_keys
end

-- A repeated release finds no key, whether its own first request has deleted it or somebody has broken the lock. The
-- lease's tombstone tells these cases apart (rule 17). parts/revoke.lua writes it.
--
-- Takes:   guard_key
-- Defines: was_revoked()

-- Returns whether the tombstone proves a break: it lists another release, and the caller has not deleted all of its
-- `key_count` keys itself. A caller that releases by token has its ID in `fence`. A refused read proves nothing.
local function was_revoked(lease_nonce, fence, key_count)
  local releaser_ids = redis.pcall('GET', guard_key .. ':revoked:' .. lease_nonce)
  if type(releaser_ids) ~= 'string' then
    return false
  end
  local own_id = string.match(fence, '%.(%d+)$')
  local deleted_by_caller, deleted_by_others = 0, 0
  for releaser_id in string.gmatch(releaser_ids, '%S+') do
    if releaser_id == own_id then
      deleted_by_caller = deleted_by_caller + 1
    else
      deleted_by_others = deleted_by_others + 1
    end
  end
  return deleted_by_others > 0 and deleted_by_caller < key_count
end

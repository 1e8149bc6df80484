-- If a repeated release finds no key, either its own first request has deleted the key, or somebody else has broken the
-- lock. The lease's tombstone, a key that parts/revoke.lua writes, distinguishes these cases (rule 17).
--
-- Takes:   guard_key
-- Defines: was_revoked()

-- Returns whether a third party has ended the lease. The lease's tombstone key lists, for each lock deleted that way,
-- the ID of the release that did it. Returns false if the caller has deleted all `key_count` locks itself, or if the
-- tombstone cannot be read.
local function was_revoked(lease_nonce, fence, key_count)
  local releaser_ids = redis.pcall('GET', guard_key .. ':revoked:' .. lease_nonce)
  if type(releaser_ids) ~= 'string' then
    return false
  end
  -- A caller that releases by token has its ID at the end of `fence`. For an ordinary fence, own_id is nil, and so all
  -- IDs in the tombstone count as those of others.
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

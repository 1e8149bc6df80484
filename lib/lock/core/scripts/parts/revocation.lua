-- A script that finds no key can tell why from the lease's tombstone, a key that parts/revoke.lua writes. So a repeated
-- release learns whether its own first request has deleted the key, or somebody else has broken the lock (rule 17).
--
-- Takes:   guard_key
-- Defines: revocation()

-- Returns 'BROKEN' if a break has ended the lease, 'REVOKED' if another release by token has, and otherwise nil. The
-- lease's tombstone lists, for each lock deleted that way, the ID of the release that did it. The answer is also nil if
-- the caller has deleted all `key_count` locks itself, or if the tombstone cannot be read.
local function revocation(lease_nonce, fence, key_count)
  local ID_OF_BREAK = '0'
  local releaser_ids = redis.pcall('GET', guard_key .. ':revoked:' .. lease_nonce)
  if type(releaser_ids) ~= 'string' then
    return nil
  end
  -- A caller that releases by token has its ID at the end of `fence`. For an ordinary fence, own_id is nil, and so all
  -- IDs in the tombstone count as those of others.
  local own_id = string.match(fence, '%.(%d+)$')
  local deleted_by_caller, answer = 0, nil
  for releaser_id in string.gmatch(releaser_ids, '%S+') do
    if releaser_id == own_id then
      deleted_by_caller = deleted_by_caller + 1
    elseif releaser_id == ID_OF_BREAK then
      answer = 'BROKEN'
    else
      answer = answer or 'REVOKED'
    end
  end
  if deleted_by_caller >= key_count then
    return nil
  end
  return answer
end

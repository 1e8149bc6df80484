-- A release by token, such as `holdfast break`, leaves a tombstone, which keeps the holder from repairing the lock
-- (R9). For each key that such a release has deleted, the tombstone lists its random ID (rule 17).
--
-- A release by token knows no fence. In its place, it sends "-<lifetime of the tombstone in ms>.<its ID>". That reads
-- as a negative number, so it raises no counter.
--
-- Takes:   guard_key
-- Defines: revoke()

-- Writes the tombstone if `fence` shows a release by token. Returns the server's error if the client must try again.
-- That is not needed if this server `had_lock`, because the holder then notices the deletion (R4).
local function revoke(lease_nonce, fence, had_lock)
  local is_by_token = string.sub(fence, 1, 1) == '-'
  if not is_by_token then
    return nil
  end
  local lifetime_ms, releaser_id = string.match(fence, '^%-(%d+)%.?(%d*)$')
  local tombstone_key = guard_key .. ':revoked:' .. lease_nonce

  local releaser_ids = redis.pcall('GET', tombstone_key)
  if type(releaser_ids) ~= 'string' then
    releaser_ids = ''
  end
  if had_lock then
    if releaser_ids ~= '' then
      releaser_ids = releaser_ids .. ' '
    end
    releaser_ids = releaser_ids .. releaser_id
  end

  local reply = redis.pcall('SET', tombstone_key, releaser_ids, 'PX', lifetime_ms)
  if reply.err and not had_lock then
    return reply
  end
end

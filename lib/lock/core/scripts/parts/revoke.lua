-- R9: a release by token has no fence, and sends a negative number in its place. For so many ms, a tombstone keeps
-- the holder from repairing the lease. Returns the server's error if the client must try again. That is not needed if
-- the node `had_lock`, because the holder then notices the deletion (R4).
local function revoke(nonce, fence, had_lock)
  if string.sub(fence, 1, 1) == '-' then
    local set = redis.pcall('SET', KEYS[1] .. ':revoked:' .. nonce, '1', 'PX', string.sub(fence, 2))
    return set.err and not had_lock and set
  end
end

-- R9: a release by token leaves a tombstone, which keeps the holder from repairing the lease. Such a release has no
-- fence, and sends the number -<ms>.<releaser> in its place: how long the tombstone lasts, and a random ID.
-- Rule 17: for each key of the lease that such a release has deleted, the tombstone lists the releaser's ID.
-- Returns the server's error if the client must try again. That is not needed if the node `had_lock`, because the
-- holder then notices the deletion (R4).
local function revoke(nonce, fence, had_lock)
  if string.sub(fence, 1, 1) == '-' then
    local ms, releaser = string.match(fence, '^%-(%d+)%.?(%d*)$')
    local tombstone = KEYS[1] .. ':revoked:' .. nonce
    local removers = redis.pcall('GET', tombstone)
    if type(removers) ~= 'string' then
      removers = ''
    end
    if had_lock then
      removers = removers == '' and releaser or removers .. ' ' .. releaser
    end
    local set = redis.pcall('SET', tombstone, removers, 'PX', ms)
    return set.err and not had_lock and set
  end
end

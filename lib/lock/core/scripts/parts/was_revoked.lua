-- Rule 17: a repeated release finds no key, whether its first request has deleted it or somebody has broken the lock.
-- Returns whether the tombstone of the lease proves a break: it names a remover other than the caller, whose own ID is
-- in `fence` if it releases by token (parts/revoke.lua). A refused read proves nothing.
local function was_revoked(nonce, fence)
  local remover = redis.pcall('GET', KEYS[1] .. ':revoked:' .. nonce)
  local releaser = string.match(fence, '%.(%d+)$')
  return type(remover) == 'string' and remover ~= '' and remover ~= releaser
end

-- Rule 17: a repeated release finds no key, whether its first request has deleted it or somebody has broken the lock.
-- Returns whether the tombstone of the lease proves a break: it lists another remover, and the caller has not deleted
-- all of its `key_count` keys itself. The caller's ID is in `fence` if it releases by token (parts/revoke.lua).
-- A refused read proves nothing.
local function was_revoked(nonce, fence, key_count)
  local removers = redis.pcall('GET', KEYS[1] .. ':revoked:' .. nonce)
  if type(removers) ~= 'string' then
    return false
  end
  local releaser = string.match(fence, '%.(%d+)$')
  local by_caller, by_others = 0, 0
  for remover in string.gmatch(removers, '%S+') do
    if remover == releaser then
      by_caller = by_caller + 1
    else
      by_others = by_others + 1
    end
  end
  return by_others > 0 and by_caller < key_count
end

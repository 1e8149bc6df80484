-- Defines: is_kept_nonce()

-- Returns whether a lock was requested with `keep_for` (K2). The lock's value may stand for its nonce.
local function is_kept_nonce(lease_nonce)
  local KEPT_NONCE_MARK = 'e71c4e97'
  return string.sub(lease_nonce, 1, #KEPT_NONCE_MARK) == KEPT_NONCE_MARK
end

-- Takes:   lock_key, peek()
-- Defines: read_exclusive()

-- Returns the fence, as text, and the owner if `nonce` holds the lock exclusively, as it does before a downgrade.
-- Otherwise returns nil.
local function read_exclusive(nonce)
  local value = peek('GET', lock_key)
  if type(value) ~= 'string' then
    return nil
  end
  return string.match(value, '^' .. nonce .. ':(%d+):(.*)$')
end

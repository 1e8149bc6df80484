-- Takes:   lock_key, read_any_type()
-- Defines: read_exclusive()

-- If the attempt `nonce` holds the lock at `lock_key` exclusively, returns its fencing token, as text, and its owner.
-- Otherwise returns nil.
local function read_exclusive(nonce)
  local value = read_any_type('GET', lock_key)
  if type(value) ~= 'string' then
    return nil
  end
  return string.match(value, '^' .. nonce .. ':(%d+):(.*)$')
end

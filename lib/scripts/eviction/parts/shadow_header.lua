-- Defines: shadow_header()

-- Returns what precedes the key in the shadow of a string (parts/shadow_format.lua). The expiry is formatted in two
-- halves: %f is slow, and %d has only 32 bits on some servers.
local function shadow_header(expiry_ms, key_length, value_length)
  local low_digits = expiry_ms % 1000000
  local high_digits = (expiry_ms - low_digits) / 1000000
  return string.format('%07d%06ds%d:%d:', high_digits, low_digits, key_length, value_length)
end

-- Defines: format_ms()

-- Returns a time in ms as text. It is formatted in two halves: %f is slow, and %d has only 32 bits on some servers.
local function format_ms(time_ms)
  local low_digits = time_ms % 1000000
  if low_digits == time_ms then
    return string.format('%d', time_ms)
  end
  return string.format('%d%06d', (time_ms - low_digits) / 1000000, low_digits)
end

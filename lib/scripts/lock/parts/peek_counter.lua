-- Takes:   read_any_type()
-- Defines: peek_counter()

-- Returns the value of a fencing counter, or nil if it is missing or invalid.
local function peek_counter(counter_key)
  local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.
  local text = read_any_type('GET', counter_key)
  local counter = type(text) == 'string' and string.match(text, '^%d+$') and tonumber(text)
  if counter and counter < COUNTER_BOUND then
    return counter
  end
end

-- Takes:   read_any_type()
-- Defines: text_of()

-- Returns the text at a key, or '' if the key is missing or has another type. A refused read raises an error.
local function text_of(key)
  local text = read_any_type('GET', key)
  if type(text) == 'string' then
    return text
  end
  return ''
end

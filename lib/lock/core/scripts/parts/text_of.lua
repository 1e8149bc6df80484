-- include peek

-- Returns the text at a key, or '' if the key is missing or has another type.
local function text_of(key)
  local text = peek('GET', key)
  return type(text) == 'string' and text or ''
end

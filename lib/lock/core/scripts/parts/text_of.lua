-- Returns the text at a key, or '' if the key is missing or has another type. Any other error ends the
-- script: a job whose marks were taken for missing would run twice.
local function text_of(key)
  local text = redis.pcall('GET', key)
  if type(text) == 'table' and not string.find(text.err, '^WRONGTYPE') then
    text = redis.call('GET', key)
  end
  return type(text) == 'string' and text or ''
end

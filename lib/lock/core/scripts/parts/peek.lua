-- Reads a key that may have another type, and returns the error table in that case. Raises all other errors, because
-- a refusal says nothing about the key.
local function peek(...)
  local reply = redis.pcall(...)
  if type(reply) == 'table' and reply.err and not string.find(reply.err, 'WRONGTYPE', 1, true) then
    return redis.call(...)
  end
  return reply
end

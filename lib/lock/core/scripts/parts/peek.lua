-- Defines: peek()

-- Runs a command that reads a key which may have another type, and returns the error table in that case. Raises all
-- other errors, because a refused read says nothing about the key (rule 12).
local function peek(...)
  local reply = redis.pcall(...)
  local is_refused = type(reply) == 'table' and reply.err and not string.find(reply.err, 'WRONGTYPE', 1, true)
  if is_refused then
    return redis.call(...)
  end
  return reply
end

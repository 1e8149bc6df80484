-- Defines: read_any_type()

-- Like redis.call() for a read command, but returns a WRONGTYPE error as a table instead of raising it. All other
-- errors are raised, because a refused read says nothing about the key (rule 12).
local function read_any_type(...)
  local reply = redis.pcall(...)
  local is_refused = type(reply) == 'table' and reply.err and not string.find(reply.err, 'WRONGTYPE', 1, true)
  if is_refused then
    return redis.call(...)
  end
  return reply
end

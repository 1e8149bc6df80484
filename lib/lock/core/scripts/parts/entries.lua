-- Reads and changes single entries of the selected lock's queue (parts/queue.lua).
--
-- Takes:   NO_KEY, queue_key, keep_queue()
-- Defines: first_entry(), put_entry(), leave_queue()

-- Returns the first entry, which may be a pause, and its ticket. Returns nil if the queue is empty, or if the user has
-- no permission for queues. With `before_ticket`, only a smaller ticket counts.
local function first_entry(before_ticket)
  local reply = redis.pcall('ZRANGE', queue_key, '0', '0', 'WITHSCORES')
  local entry, ticket = reply[1], reply[2]
  if entry and (not before_ticket or ticket + 0 < before_ticket) then
    return entry, ticket
  end
  return nil
end

local function put_entry(entry, ticket)
  redis.call('ZADD', queue_key, ticket, entry)
  keep_queue(0)  -- The queue may have been empty, and has no expiry then.
end

-- Removes the entry, and returns whether it was in the queue. An entry must end with its attempt. So this raises an
-- error if the entry may still be there, which makes the client repeat its request (Q4).
local function leave_queue(entry)
  local reply = redis.pcall('ZREM', queue_key, entry)
  local is_refused = type(reply) == 'table'
  -- A refused read proves nothing, and passes these tests.
  local may_remain = is_refused and redis.pcall('ZRANK', queue_key, entry) and redis.pcall('PTTL', queue_key) ~= NO_KEY
  if may_remain then
    reply = redis.call('ZREM', queue_key, entry)
  end
  return reply == 1
end

-- Reads and changes single entries of the queue at `queue_key` (parts/queue.lua).
--
-- Takes:   PTTL_NO_KEY, queue_key, extend_queue_ttl()
-- Defines: first_entry(), put_entry(), leave_queue()

-- Returns the queue's first entry, which may be a pause, and its ticket, which is its score. Returns nil if the queue
-- is empty, if the user has no ACL permission for queues, or if the ticket is not below the optional `before_ticket`.
local function first_entry(before_ticket)
  local reply = redis.pcall('ZRANGE', queue_key, '0', '0', 'WITHSCORES')
  local entry, ticket = reply[1], reply[2]
  if entry and (not before_ticket or ticket + 0 < before_ticket) then
    return entry, ticket
  end
  return nil
end

-- Adds an entry to the queue, with the ticket as its score.
local function put_entry(entry, ticket)
  redis.call('ZADD', queue_key, ticket, entry)
  extend_queue_ttl(0)  -- If ZADD has just created the queue, it has no TTL yet.
end

-- Removes the entry, and returns whether it was in the queue. Raises an error if the entry may still be there, so that
-- the client repeats its request: no entry may outlast its attempt (Q4).
local function leave_queue(entry)
  local reply = redis.pcall('ZREM', queue_key, entry)
  local is_refused = type(reply) == 'table'
  -- If ZRANK or PTTL is refused too, its error counts as "may remain".
  local may_remain = is_refused and redis.pcall('ZRANK', queue_key, entry) and
                     redis.pcall('PTTL', queue_key) ~= PTTL_NO_KEY
  if may_remain then
    reply = redis.call('ZREM', queue_key, entry)
  end
  return reply == 1
end

-- Defines: queue_length()

-- Returns the number of waiters in a queue, or 0 if the user has no ACL permission for queues.
local function queue_length(queue_key)
  -- The ACL that the manual recommends does not allow ZCARD, so the rank of the last entry gives the length.
  local last_entry = redis.pcall('ZRANGE', queue_key, '-1', '-1')[1]
  if not last_entry then
    return 0
  end
  local last_rank = redis.pcall('ZRANK', queue_key, last_entry)
  if type(last_rank) ~= 'number' then
    return 0
  end
  local entry_count = last_rank + 1

  -- The first entry may stand for a pause of the queue instead of a waiter.
  local PAUSE_PREFIX = 'way:'
  local first_entry = redis.call('ZRANGE', queue_key, '0', '0')[1]
  if string.sub(first_entry, 1, #PAUSE_PREFIX) == PAUSE_PREFIX then
    return entry_count - 1
  end
  return entry_count
end

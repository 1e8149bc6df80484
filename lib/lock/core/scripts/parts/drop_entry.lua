-- Takes:   queue_key
-- Defines: drop_entry()

-- Removes an entry from the queue, and ignores errors. A server whose memory is full lets a script write on after any
-- write command, even one that changes nothing. So the queue is read first.
local function drop_entry(entry)
  local rank = redis.pcall('ZRANK', queue_key, entry)
  if type(rank) == 'number' then
    redis.pcall('ZREM', queue_key, entry)
  end
end

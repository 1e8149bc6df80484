-- Takes:   queue_key
-- Defines: drop_entry()

-- Removes an entry from the queue, and ignores errors. ZREM runs only if the entry exists: after any write command,
-- even one that changes nothing, a server whose memory is full would allow all further writes of the script.
local function drop_entry(entry)
  local rank = redis.pcall('ZRANK', queue_key, entry)
  if type(rank) == 'number' then
    redis.pcall('ZREM', queue_key, entry)
  end
end

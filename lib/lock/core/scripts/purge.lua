-- Deletes the keys that outlast a lock, for locks whose names are never used again.
--
-- KEYS  fencing counters, numbers of permits, and queues
-- ARGV  this node's hash tag, which is not used
--
-- Returns how many of the keys existed.

return redis.call('DEL', unpack(KEYS))

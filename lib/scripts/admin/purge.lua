-- Deletes the keys that remain after a lock is released. It is for locks whose names will never be used again.
--
-- KEYS  fencing counters, numbers of permits, and queues
-- ARGV  this node's hash tag, which is not used
--
-- Returns how many of the keys existed.

return redis.call('DEL', unpack(KEYS))

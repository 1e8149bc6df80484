-- Deletes the keys that outlast locks whose names are never used again.
--   KEYS     counters, numbers of permits, and queues
return redis.call('DEL', unpack(KEYS))

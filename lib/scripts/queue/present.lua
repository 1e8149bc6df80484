-- Refreshes the presence key of a client that waits in queues. A handover drops the entries of clients without one.
--
-- KEYS  the guard
-- ARGV  client_id
--       owner      free text, which a handover writes into the lock
--
-- Returns 'OK'.

local PRESENCE_TTL_MS = 5000

local guard_key = KEYS[1]
local client_id, owner = ARGV[1], ARGV[2]

-- In a cluster, all keys begin with the guard's hash tag.
local hash_tag = string.match(guard_key, '^{[^}]*}') or ''
redis.call('SET', hash_tag .. 'holdfast:client:' .. client_id, owner, 'PX', PRESENCE_TTL_MS)
return 'OK'

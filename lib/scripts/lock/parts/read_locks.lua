-- Reads the locks of a release, and looks for their queues.
--
-- Takes:   guard_key, lock_count, is_usual_call
-- Defines: lock_keys, values, queues

local lock_keys = is_usual_call and {nil} or {nil, nil}  -- A table that need not grow is faster.
for i = 1, lock_count do
  lock_keys[i] = KEYS[2 * i]
end
local values = redis.call('MGET', unpack(lock_keys))  -- False for a key that is missing, or is no string.

local has_queue_keys = is_usual_call and KEYS[2 * lock_count + 2] ~= guard_key .. ':waits'
local may_try_exists = not is_usual_call  -- A usual call lacks the keys of its queues only if the ACL lacks EXISTS.
-- include find_queues
--   brings: find_queues()
local queues = find_queues(lock_count, has_queue_keys, may_try_exists)

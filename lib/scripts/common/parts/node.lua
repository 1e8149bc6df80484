-- Reads the server's clock and its metadata hash, the guard. Selects the lock that the other parts work on.
-- KEYS must begin with the guard, followed by pairs of a lock and its fencing counter.
--
-- Defines: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--          fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()

local NONCE_LENGTH = 32  -- A nonce is the hexadecimal ID of one attempt, and of the lease that it wins.
local PTTL_NO_KEY = -2   -- What PTTL answers for a missing key.
local NO_FENCE = '0'     -- A client proposes it to turn fencing off: the fence is 0, and no counter is raised.

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds
local now_ms = (now_us - now_us % 1000) / 1000

-- The guard is a hash that says whether this server may grant locks. A request must carry the guard's current pass.
-- The pass is empty during a quarantine, and changes whenever the server may have lost locks.
local guard_key = KEYS[1]
local guard = redis.call('HMGET', guard_key, 'pass', 'hwm', 'floor')
local current_pass = guard[1]
-- The next two numbers stay texts, because parsing takes time and most calls do not need them.
local largest_counter_text = guard[2]  -- No counter on this server has ever been larger.
local fence_floor_text = guard[3]      -- Counters up to this value may have been lost, so new fences exceed it.

-- On a cluster, the guard's key begins with a hash tag. So must all keys and channels that a script names itself.
local hash_tag = string.sub(guard_key, 1, -1 - #'holdfast:guard')

-- The selected lock. The functions of the other parts work on it.
local lock_key, counter_key, queue_key
local lock_name   -- The lock's key without the hash tag. It includes the client's key prefix.
local lock_cache  -- What has been read of the lock so far: `holders` and `limit_record` (parts/shares.lua).

-- Selects a lock by its position among the locks in KEYS.
local function select_lock(position)
  local key = KEYS[2 * position]
  if key == lock_key then
    return
  end
  lock_key = key
  counter_key = KEYS[2 * position + 1]
  lock_name = string.sub(lock_key, #hash_tag + 1)
  queue_key = hash_tag .. 'holdfast:wait:' .. lock_name
  lock_cache = {}
end

select_lock(1)

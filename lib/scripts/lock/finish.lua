-- Lets the locks of a kept lease expire at the end of their kept time, because their holder has finished (K4).
--
-- KEYS  the guard
--       for each lock: the lock, its fencing counter
-- ARGV  nonce
--       left_ms      the rest of the kept time
--       deadline_ms  in Unix time, by this server's clock
--
-- Returns one of the answers below.

local FINISHED = -1      -- All locks are ours, and expire in left_ms.
local ABSENT = 'ABSENT'  -- Not all locks are ours. Those that are expire in left_ms.
local LATE = 'LATE'      -- The deadline has passed. Nothing has changed.

local nonce, left_ms, deadline_ms = unpack(ARGV)

-- include node
--   brings: now_ms, current_pass, hash_tag, lock_key, queue_key, select_lock()
if now_ms > tonumber(deadline_ms) then
  return LATE
end

-- include queue
--   brings: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, is_listening()
-- include notify
--   brings: announce_expiry()
-- include read_any_type
--   brings: read_any_type()

local own_prefix = nonce .. ':'
local lock_count = (#KEYS - 1) / 2
local answer = FINISHED
for i = 1, lock_count do
  select_lock(i)
  local value = read_any_type('GET', lock_key)
  local is_ours = type(value) == 'string' and string.sub(value, 1, #own_prefix) == own_prefix
  if is_ours then
    redis.call('PEXPIRE', lock_key, left_ms)
    announce_expiry(tonumber(left_ms))  -- Nobody will hand the lock over, so its waiters must know when to ask.
  else
    answer = ABSENT
  end
end
return answer

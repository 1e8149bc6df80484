-- A client that polls never finds a lock with a queue free. So it sets a flag, which makes the queue pause from time
-- to time (Q1, Q2).
--
-- Defines: note_poller()

-- Keeps the flag of the lock with this counter for at least `duration_ms`. The request must not fail for a flag, so
-- errors are ignored.
local function note_poller(lock_counter_key, duration_ms)
  local SPARE_MS = 1000  -- With this, the flag is written at most once per second.
  local flag_key = string.gsub(lock_counter_key, 'holdfast:fence:', 'holdfast:way:polled:', 1)
  local left_ms = redis.pcall('PTTL', flag_key)
  if type(left_ms) == 'number' and left_ms < duration_ms then
    redis.pcall('SET', flag_key, '1', 'PX', duration_ms + SPARE_MS)
  end
end

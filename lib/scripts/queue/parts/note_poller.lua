-- A lock with a queue goes straight from one waiter to the next, so a client that polls would never find it free. Such
-- a client sets the lock's polling flag, which makes the queue pause from time to time (Q1, Q2).
--
-- Defines: note_poller()

-- Notes, for at least `duration_ms`, that a client retries this lock without joining its queue. While this polling flag
-- is set, releases sometimes leave the lock free for such clients. Errors are ignored: the flag is optional.
local function note_poller(lock_counter_key, duration_ms)
  local EXTRA_TTL_MS = 1000  -- Added to the TTL, so that the flag is written at most once per second.
  local flag_key = string.gsub(lock_counter_key, 'holdfast:fence:', 'holdfast:way:polled:', 1)
  local left_ms = redis.pcall('PTTL', flag_key)
  if type(left_ms) == 'number' and left_ms < duration_ms then
    redis.pcall('SET', flag_key, '1', 'PX', duration_ms + EXTRA_TTL_MS)
  end
end

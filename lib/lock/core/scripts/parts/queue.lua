-- The queue of a lock is a sorted set. Its scores are tickets: the times in µs at which the callers began to wait.
--   nonce:client:ttl_ms:pass             The entry of an attempt that wants the lock alone.
--   nonce:client:ttl_ms:pass/limit/slot  The entry of an attempt at a permit. A reader has /0/0.
--   way:...                              A pause (parts/pause.lua).
-- An entry counts only while the guard has the same pass. A waiting client listens on the channel holdfast:to:<client>.
-- For as long as it is there, its presence key holdfast:client:<client> has the owner's name.
--
-- Takes:   tag, queue_key
-- Defines: LONGEST_POLL_MS, QUEUE_SPARE_MS, PAUSE_TICKET, LAST_PAUSE, numsub_command, is_pause(), is_listening(),
--          keep_queue()

local LONGEST_POLL_MS = 10000
local QUEUE_SPARE_MS = 600000

local PAUSE_TICKET = 0
local LAST_PAUSE = 5  -- At most so many pauses follow each other.

local numsub_command = 'NUMSUB'
if tag ~= '' then
  numsub_command = 'SHARDNUMSUB'
end

local function is_pause(entry)
  return string.sub(entry, 1, #'way:') == 'way:'
end

-- Replicas get all that is published, too, so a client may be notified only once it is known to listen on this server.
-- Returns whether it does, or nil if the user has no permission to ask.
local function is_listening(client)
  local reply = redis.pcall('PUBSUB', numsub_command, tag .. 'holdfast:to:' .. client)
  local subscriber_count = reply[2]
  if not subscriber_count then
    return nil
  end
  return subscriber_count > 0
end

-- A refused waiter polls again when the lock expires, in `left_ms`, and after LONGEST_POLL_MS at the latest. The queue
-- expires QUEUE_SPARE_MS after the latest such time, so its expiry shows for how long waiters may still sleep.
local function keep_queue(left_ms)
  local sleep_ms = LONGEST_POLL_MS
  if left_ms >= 0 and left_ms < LONGEST_POLL_MS then
    sleep_ms = left_ms
  end
  local queue_ttl_ms = sleep_ms + QUEUE_SPARE_MS
  if redis.call('PTTL', queue_key) < queue_ttl_ms then
    redis.call('PEXPIRE', queue_key, queue_ttl_ms)
  end
end

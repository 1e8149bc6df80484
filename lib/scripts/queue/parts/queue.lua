-- The queue of a lock is a sorted set. Its scores are tickets: the times in µs at which the callers began to wait.
--   nonce:client:ttl_ms:pass             The entry of an attempt that wants the lock exclusively.
--   nonce:client:ttl_ms:pass/limit/slot  The entry of an attempt at a permit. A reader has /0/0.
--   way:...                              No waiter, but a pause: it suspends handovers for a time (parts/pause.lua).
-- A waiter's entry is valid only while it has the server's current pass, a value that changes whenever the server may
-- have lost locks. A waiting client listens on the channel holdfast:to:<client>. It also keeps refreshing its presence
-- key holdfast:client:<client>, whose value is the owner's name.
--
-- Takes:   hash_tag, queue_key
-- Defines: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, numsub_command, is_pause(),
--          is_listening(), extend_queue_ttl()

local MAX_POLL_INTERVAL_MS = 10000  -- A waiter asks again after this time at the latest.
local QUEUE_EXTRA_TTL_MS = 600000   -- How long a queue outlasts the time at which its last waiter should ask again.

-- A pause is a special queue entry that suspends handovers to waiters. This score puts it at the front of the queue.
local PAUSE_TICKET = 0
local MAX_PAUSES_IN_A_ROW = 5

local numsub_command = 'NUMSUB'  -- The subcommand of PUBSUB that counts a channel's subscribers.
if hash_tag ~= '' then
  numsub_command = 'SHARDNUMSUB'
end

-- Returns whether a queue entry is a pause, which suspends handovers to give way to clients that poll.
local function is_pause(entry)
  return string.sub(entry, 1, #'way:') == 'way:'
end

-- Returns whether the client is subscribed on this very server, or nil if the user has no ACL permission to ask. Notify
-- a client only if it is. Replicas relay published messages, so a grant could reach a client on another server.
local function is_listening(client)
  local reply = redis.pcall('PUBSUB', numsub_command, hash_tag .. 'holdfast:to:' .. client)
  local subscriber_count = reply[2]
  if not subscriber_count then
    return nil
  end
  return subscriber_count > 0
end

-- Makes the queue last until QUEUE_EXTRA_TTL_MS after a waiter's next poll. That poll comes when the lock expires,
-- in `left_ms`, or after MAX_POLL_INTERVAL_MS if that is sooner. So the queue's TTL shows how long waiters may sleep.
local function extend_queue_ttl(left_ms)
  local sleep_ms = MAX_POLL_INTERVAL_MS
  if left_ms >= 0 and left_ms < MAX_POLL_INTERVAL_MS then
    sleep_ms = left_ms
  end
  local queue_ttl_ms = sleep_ms + QUEUE_EXTRA_TTL_MS
  if redis.call('PTTL', queue_key) < queue_ttl_ms then
    redis.call('PEXPIRE', queue_key, queue_ttl_ms)
  end
end

-- Releases the exclusive locks of a lease, or ends an attempt to take them and removes its queue entries. Hands the
-- locks over to the next waiters.
--
-- KEYS  the guard, a hash that says whether this server may grant locks
--       for each lock: the lock, its fencing counter
--       holdfast:guard:waits
--       the queue of each lock
-- ARGV  nonce
--       retention_ms    how long counters are kept
--       pass            from admit.lua. Unless it is the server's current pass, nothing is handed over. May be ''.
--       proposed_fence  the next holder's fence, or fencing token: the client's time in µs, or NO_FENCE
--       entry_tail      the lease's queue entry without the nonce (parts/queue.lua). If it has none, only ":client".
--       mode            HAND_OVER, KEEP_LOCKS, or "pause_ms:period_us:holder_waited[:if-polled]". The last form may
--                       leave the lock free for pause_ms, so that clients that poll get a chance ahead of the queue.
--                       Time is divided into periods, and each period has at most one such pause.
--                         period_us      the start of the present period
--                         holder_waited  1 if the holder is known to have wanted the lock before period_us, else 0
--                         :if-polled     pause only if this server knows of clients that poll
--       for each lock, except with KEEP_LOCKS: its fence, NO_FENCE, or a negative number (parts/revoke.lua)
--       optionally a deadline (parts/release_deadline.lua)
--
-- Returns one of the answers below. If the next holder belongs to the same client, its notification (parts/notify.lua)
-- may take the place of RELEASED.
-- In place of ABSENT or FOREIGN, a lease that a third party has ended gets an answer of parts/revocation.lua.

local RELEASED = -1        -- All locks were ours, and are released.
local ABSENT = 'ABSENT'    -- Not all locks were ours, and the first such key is missing.
                           -- The mode KEEP_LOCKS always gets this answer, and reads no lock.
local FOREIGN = 'FOREIGN'  -- Not all locks were ours, and the first such key has another holder.
local LATE = 'LATE'        -- The deadline has passed. Nothing has changed.

-- Values of the argument `mode`.
local HAND_OVER = '0'      -- The locks are released, and go to the next waiters.
local KEEP_LOCKS = 'keep'  -- Only the caller's queue entries are removed.

-- include release_deadline
--   brings: is_past_deadline
if is_past_deadline then
  return LATE
end

local CLIENT_LENGTH = 16
local FIRST_FENCE_INDEX = 7  -- In ARGV.
local nonce, retention_ms, pass, proposed_fence, entry_tail, mode, first_fence = unpack(ARGV)

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()
-- include count_locks
--   brings: count_locks()
local lock_count = count_locks()
-- include queue
--   brings: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(), is_listening(),
--           extend_queue_ttl()
-- include notify
--   brings: notification_text(), notify(), notify_first_waiters(), announce_expiry()

local is_open = pass ~= '' and pass == current_pass  -- Whether this server may grant locks for this caller.

-- Shortcut for the usual handover of one lock. It comes first, because Redis pays for each function definition in each
-- call. For the same reason, parts are included only where they are needed.
if lock_count == 1 and mode == HAND_OVER and is_open then
  local value = redis.pcall('GET', lock_key)
  local own_prefix = nonce .. ':' .. first_fence .. ':'
  if type(value) == 'string' and string.sub(value, 1, #own_prefix) == own_prefix then
    -- include pass_on
    --   brings: pass_lock_on()
    local answer, next_nonce = pass_lock_on()
    if answer then
      return answer
    end
    nonce = next_nonce or nonce
  end
end

-- include read_any_type
--   brings: read_any_type()
-- include entries
--   brings: first_entry(), put_entry(), leave_queue()

local has_queue_entry = #entry_tail > #':' + CLIENT_LENGTH  -- Without an entry, the caller sends only ":client".
local entry
if has_queue_entry then
  entry = nonce .. entry_tail
end

if mode == KEEP_LOCKS then
  if entry then
    for i = 1, lock_count do
      select_lock(i)
      leave_queue(entry)
    end
  end
  return ABSENT
end

-- include revoke
--   brings: leave_tombstone()

-- Releases the lock at `lock_key` if it is ours, and otherwise leaves its queue. Returns RELEASED, ABSENT or FOREIGN.
local function release_lock(fence)
  local value = read_any_type('GET', lock_key)
  local is_exclusive = type(value) == 'string'
  local is_ours = is_exclusive and string.sub(value, 1, NONCE_LENGTH + 1) == nonce .. ':'
  local granted_fence
  if is_ours then
    granted_fence = string.match(value, '^%d+', NONCE_LENGTH + #':' + 1)
    redis.call('DEL', lock_key)
  else
    local was_queued = entry and leave_queue(entry)
    if fence ~= NO_FENCE then
      -- include repair_pause
      --   brings: end_repair_pause()
      -- The lease had a fence, so it was held on other servers. A refused repair may have paused the queue here (R6).
      end_repair_pause()
    end
    if is_exclusive then
      if was_queued then
        -- The leaving waiter may have been the one that would poll when the lock expires, so others must take over.
        announce_expiry(redis.call('PTTL', lock_key))
      end
      return FOREIGN
    end
  end

  -- include counter
  --   brings: read_counter(), write_counter(), next_fence()
  -- include shares
  --   brings: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()
  -- include hand_over
  --   brings: hand_over()

  -- The steps below use pcall, because an error with the counter or the queue must not fail the release.
  -- A release by token sends a negative number as its fence, and so raises no counter.
  local is_counter_stale = fence ~= granted_fence and fence ~= NO_FENCE and tonumber(fence) > read_counter()
  if is_counter_stale then
    pcall(write_counter, fence)
  end
  -- The queue is served even if readers hold the lock, since further readers may have waited behind the leaving waiter.
  if is_open then
    if is_ours and mode ~= HAND_OVER then
      -- include offer_pause
      --   brings: pause_or_hand_over()
      pcall(pause_or_hand_over, mode, proposed_fence)
    else
      pcall(hand_over, proposed_fence)
    end
  end

  if is_ours then
    return RELEASED
  elseif value then
    return FOREIGN
  end
  return ABSENT
end

local answer, deleted_count = RELEASED, 0
for i = 1, lock_count do
  select_lock(i)
  local outcome = release_lock(ARGV[FIRST_FENCE_INDEX + i - 1])
  if outcome == RELEASED then
    deleted_count = deleted_count + 1
  elseif answer == RELEASED then
    answer = outcome
  end
end

local tombstone_error = leave_tombstone(nonce, first_fence, deleted_count, lock_count)
if tombstone_error then
  return tombstone_error
end
if answer == ABSENT or answer == FOREIGN then
  -- include revocation
  --   brings: revocation()
  return revocation(nonce, first_fence, lock_count) or answer
end
return answer

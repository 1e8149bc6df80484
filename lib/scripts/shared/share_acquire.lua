-- Takes locks as a reader, all of them or none, or takes one permit. Permits are numbered, and a permit's number is
-- called its slot. An attempt that must wait is queued, if the caller has sent a queue entry for it.
--
-- KEYS and ARGV are those of parts/share_call.lua.
--   slot    is the permit number at which the search for a free one begins. A negative slot, -n, accepts only n (S4).
--   time    is the ticket: the time in µs at which the caller began to wait. POLLS if it does not use the queue.
--   fences  carries no fences here. It has, for each lock, the queue entry of the previous attempt, or NO_ENTRY.
--
-- Returns one of these answers, or an array of them for several leases:
--   {'OK', fence, ...}           The reader is granted, with the same fence for each lock.
--   {'SLOT', 'fence,slot,...'}   The permit is granted on the first slot. The further ones are free.
--   {'LIMIT', limit}             The server knows another number of permits (S6).
--   {'BUSY', ...}                There is no room, or it is not the caller's turn. parts/refusal.lua lists the fields.
--   {'SHUT'}                     The server is in quarantine, or the caller must run admit.lua again.
--   {'LATE', now}                The deadline has passed.

local POLLS = '0'     -- In place of a ticket: the caller polls, and does not join the queue.
local NO_ENTRY = '0'  -- In place of the queue entry of a previous attempt: there is none.

-- Shortcut for a reader or a free permit. Redis pays for each function definition in each call, so it comes first.
-- include is_single_share
--   brings: is_single_share
if is_single_share and ARGV[#ARGV] == NO_ENTRY then
  -- include grant_usual_share
  --   brings: grant_usual_share()
  local _, answer = grant_usual_share()
  if answer then
    return answer
  end
end

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()
-- include share_call
--   brings: ttl_ms, deadline_ms, retention_ms, owner, locks_per_lease, is_open, leases

-- Shortcut for the usual refusals, which saves a third of their time: other callers hold all permits, or a reader's
-- first attempt meets an exclusive lock.
local first_lease = leases[1]  -- A lease with a queue entry is always the only one of its call.
local asks_for_one = #leases == 1 and locks_per_lease == 1
if asks_for_one and is_open and now_ms <= deadline_ms then
  local limit, previous_entry = first_lease.limit, first_lease.fences[1]
  local holder, left_ms  -- Who is in the way, and the time until that may change.
  if limit ~= 0 then
    local found = redis.pcall('HMGET', lock_key, 'holders', first_lease.nonce,
                              string.sub(previous_entry, 1, NONCE_LENGTH))
    local summary = found[1] or ''  -- parts/holders.lua explains its fields.
    local caller_has_permit = found[2] or found[3]
    local count_text, limit_text, first_expiry_ms = string.match(summary, '^(%d+):(%d+):(%d+)')
    local is_full = count_text and count_text == limit_text and limit_text + 0 == limit
    left_ms = is_full and first_expiry_ms - now_ms
    if is_full and left_ms >= 0 and not caller_has_permit then
      local limit_record = redis.call('GET', hash_tag .. 'holdfast:limit:' .. lock_name)
      local knows_other_limit = limit_record and string.match(limit_record, '^%d+') ~= limit_text
      holder = not knows_other_limit and {owner = '', fence = 0, count = limit, limit = limit}
    end
  elseif previous_entry == NO_ENTRY then
    local value = redis.pcall('MGET', lock_key)[1]  -- Unlike GET, it does not fail on a hash.
    if value then
      -- include describe_holder
      --   brings: describe_holder()
      holder, left_ms = describe_holder(value), redis.call('PTTL', lock_key)
    end
  end
  if holder then
    -- include share_permissions
    --   brings: permission_error()
    local acl_error = permission_error()
    if acl_error then
      return acl_error
    end
    -- include queue
    --   brings: numsub_command, is_pause(), is_listening(), extend_queue_ttl()
    -- include refusal
    --   brings: enqueue(), busy_answer()
    -- include note_refused_share
    --   brings: note_refused_share()
    note_refused_share(first_lease, left_ms)
    if previous_entry ~= NO_ENTRY then
      redis.call('ZREM', queue_key, previous_entry)
    end
    local LOCK_POSITION = 1  -- Tells the caller which of its locks is busy.
    return busy_answer(LOCK_POSITION, left_ms, holder, first_lease.entry)
  end
end

-- Redis pays for each function definition in each call, so parts are included only where they are needed.
-- include read_any_type
--   brings: read_any_type()
-- include counter
--   brings: read_counter(), write_counter(), next_fence()
-- include shares
--   brings: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()
-- include grant_share
--   brings: find_free_slots(), add_holder(), grant_text()
-- include share_permissions
--   brings: permission_error()

-- Ends the caller's previous attempt. If that attempt was granted a permit, the new attempt prefers the permit with the
-- same number (`slot`), as it does on the other servers.
local function end_previous_attempt(lease, previous_entry)
  -- include drop_entry
  --   brings: drop_entry()
  drop_entry(previous_entry)
  local previous_nonce = string.sub(previous_entry, 1, NONCE_LENGTH)
  local holders = get_holders()
  local previous = holders and holders.find(previous_nonce)
  if not previous then
    return
  end
  holders.remove(previous_nonce, previous)
  local takes_any_slot = lease.slot > 0
  local had_valid_slot = previous.slot > 0 and previous.slot <= lease.limit
  if takes_any_slot and had_valid_slot then
    lease.slot = previous.slot
  end
end

-- Serves the waiters that came before the caller, since nobody may overtake them (S3). Returns whether it is then the
-- caller's turn. A caller that polls comes after all waiters, but may go first while the queue pauses.
local function serve_earlier_waiters(lease)
  -- include waiters
  --   brings: PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, notify_first_waiters(), first_entry(), put_entry(), hand_over()
  local caller_polls = lease.time == POLLS
  local ticket = math.huge
  if not caller_polls then
    ticket = tonumber(lease.time)
  end
  hand_over(lease.proposed_fence, nil, ticket)
  local entry_ahead = first_entry(ticket)
  if not entry_ahead then
    return true
  end
  -- include pause
  --   brings: update_pause()
  return caller_polls and update_pause(entry_ahead) > 0
end

-- Returns the BUSY answer for the lock at `lock_key`. Also queues the caller, or notes that it polls (Q1), unless
-- `is_repeated` says that this request has been granted before.
local function refuse_lease(lease, lock_position, is_repeated)
  -- include queue
  --   brings: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, numsub_command, is_pause(),
  --           is_listening(), extend_queue_ttl()
  -- include refusal
  --   brings: enqueue(), busy_answer()
  -- include describe_holder
  --   brings: describe_holder()
  if is_repeated then
    return busy_answer(lock_position, ttl_ms, describe_holder(nil))
  end

  local left_ms  -- When the caller should ask again.
  if lease.limit > 0 then
    left_ms = expires_in_ms()
  else
    left_ms = redis.call('PTTL', lock_key)
  end
  local block_ms = lock_cache.holders and writer_block_ms()
  if left_ms == PTTL_NO_KEY then
    -- include notify
    --   brings: notify_first_waiters()
    -- include entries
    --   brings: first_entry(), put_entry()
    -- include pause
    --   brings: update_pause()
    left_ms = math.max(update_pause(first_entry()), 1)
  end
  if block_ms and block_ms >= 0 then
    left_ms = block_ms
  end

  -- include note_refused_share
  --   brings: note_refused_share()
  note_refused_share(lease, left_ms)

  local holder = describe_holder(redis.pcall('GET', lock_key))
  if lock_cache.holders then
    holder.count = lock_cache.holders.count
    holder.limit = lock_cache.holders.limit
  end
  return busy_answer(lock_position, left_ms, holder, lease.entry)
end

-- Returns the fence that all locks of the lease get: the largest that any of their counters calls for (rule 3). Returns
-- nil if a counter is at the end of its range.
local function common_fence(lease)
  local largest_fence = NO_FENCE
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    local fence = next_fence(lease.proposed_fence, ttl_ms)
    if not fence then
      return nil
    end
    if tonumber(fence) > tonumber(largest_fence) then
      largest_fence = fence
    end
  end
  return largest_fence
end

-- Returns the answer for one lease.
local function acquire(lease)
  if now_ms > deadline_ms then
    return {'LATE', now_ms}
  end
  if not is_open then
    return {'SHUT'}
  end
  local is_permit = lease.limit > 0

  -- Step 1: all locks must have room.
  local free_slots
  local has_any_queue = false
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    local previous_entry = lease.fences[i]
    if previous_entry ~= NO_ENTRY then
      end_previous_attempt(lease, previous_entry)
    end
    local known_limit = is_permit and read_permit_limit()
    if known_limit and known_limit ~= lease.limit then
      return {'LIMIT', known_limit}
    end
    free_slots = find_free_slots(lease.limit, lease.slot)
    if free_slots and redis.pcall('PTTL', queue_key) ~= PTTL_NO_KEY then
      has_any_queue = true
      local is_our_turn = serve_earlier_waiters(lease)
      free_slots = is_our_turn and find_free_slots(lease.limit, lease.slot)  -- The waiters may have used up the room.
    end
    -- If the nonce already holds the lock, a proxy has repeated the request. It must not be granted twice.
    local is_repeated = lock_cache.holders and lock_cache.holders.find(lease.nonce)
    if is_repeated or not free_slots then
      return refuse_lease(lease, i, is_repeated)
    end
  end

  -- Step 2: grant the locks. Step 1 has kept only the last lock's list of free permit numbers. That is enough: a
  -- request for a permit names only one lock, and a reader's list is always {0}.
  local answer = {'OK'}
  local fence = common_fence(lease)
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    if lease.entry then
      redis.call('ZREM', queue_key, lease.entry)
    end
    add_holder(lease.nonce, owner, ttl_ms, fence, lease.limit, free_slots[1])
    if has_any_queue then
      -- include queue
      --   brings: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, is_listening()
      -- include notify
      --   brings: announce_expiry()
      announce_expiry(ttl_ms)
    end
    if is_permit then
      return {'SLOT', grant_text(fence, free_slots)}
    end
    answer[#answer + 1] = tonumber(fence)
  end
  return answer
end

local acl_error = permission_error()
if acl_error then
  return acl_error
end
-- include each_lease
--   brings: answer_each_lease()
return answer_each_lease(acquire)

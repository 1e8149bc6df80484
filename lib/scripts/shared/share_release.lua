-- Releases the lease of a reader or a permit, or ends an attempt to get it and removes its queue entries. Hands the
-- locks over to the next waiters.
--
-- KEYS and ARGV are those of parts/share_call.lua.
--   time    is when a quorum last confirmed the lease's `limit`, the semaphore's size (parts/store_limit.lua).
--   fences  may also be NO_FENCE, or negative numbers if a third party releases the lease (parts/revoke.lua).
-- A deadline may follow (parts/release_deadline.lua).
--
-- Returns one of the answers below, or an array of them for several leases.
-- In place of ABSENT, a lease that a third party has ended gets an answer of parts/revocation.lua.

local RELEASED = -1        -- The lease held all its locks, and they are released.
local ABSENT = 'ABSENT'    -- It did not hold one of them, or had expired. The others are released.
local LATE = 'LATE'        -- The deadline has passed. Nothing has changed.

-- include release_deadline
--   brings: is_past_deadline
if is_past_deadline then
  return LATE
end

-- Shortcut for a lock that nobody waits for.
-- include is_single_share
--   brings: is_single_share
local has_fence = ARGV[#ARGV] ~= '0'  -- An attempt has none, and rarely has anything to release.
if is_single_share and has_fence then
  -- include release_usual_share
  --   brings: release_usual_share()
  if release_usual_share() then
    return RELEASED
  end
end

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()
-- include share_call
--   brings: deadline_ms, retention_ms, locks_per_lease, is_open, leases

-- Shortcut for the usual handover of one permit: the next waiter takes the holder's place, and keeps the permit's
-- number (`slot`). It comes before most includes, because their function definitions take time in each call.
local is_one_permit = #leases == 1 and locks_per_lease == 1 and leases[1].limit ~= 0
if is_one_permit and is_open then
  local lease = leases[1]
  local limit_text, slot_text = string.format('%d', lease.limit), string.format('%d', lease.slot)

  -- Checks that all permits are held, each by one unexpired holder, and that the lease is among them with the caller's
  -- fence and permit number. If so, returns three texts: bounds on the holders' earliest and latest expiry, and a digit
  -- for each permit that counts its holders. Otherwise returns nil.
  local function read_expiries_if_all_held()
    local found = redis.pcall('HMGET', lock_key, 'holders', lease.nonce)
    local summary, own_holder = found[1] or '', found[2] or ''
    local count, limit, first_expiry_ms, last_expiry_ms, slots = string.match(summary, '^(%d+):(%d+):(%d+):(%d+):(1+)$')
    local is_full = count == limit_text and limit == limit_text and #slots == lease.limit
    local is_ours = is_full and string.find(own_holder, '^' .. lease.fences[1] .. ':%d+:' .. slot_text .. ':')
    if is_ours and now_ms <= first_expiry_ms + 0 then
      return first_expiry_ms, last_expiry_ms, slots
    end
    return nil
  end

  -- Returns true if no writer blocks new permits, and the semaphore's limit need not be stored, which only release()
  -- below does.
  local function may_pass_permit_on()
    local found = redis.pcall('MGET', hash_tag .. 'holdfast:limit:' .. lock_name,
                              hash_tag .. 'holdfast:wanted:' .. lock_name)
    local limit_record, writer_waits = found[1], found[2]
    -- include limit_is_recent
    --   brings: is_limit_recent()
    return not writer_waits and is_limit_recent(limit_record, limit_text, now_ms)
  end

  local first_expiry_ms, last_expiry_ms, slots = read_expiries_if_all_held()
  if first_expiry_ms and may_pass_permit_on() then
    -- include queue
    --   brings: MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, is_listening()
    -- include notify
    --   brings: notify(), announce_expiry()
    -- include successor
    --   brings: dequeue_successor()
    -- Matches a queue entry that ends in "/limit/slot" with this limit. A waiter that insists on one permit number
    -- has a negative slot, and so does not match.
    local permit_pattern = '/' .. limit_text .. '/%d+$'
    local least_ttl_ms = last_expiry_ms - now_ms  -- The successor must expire last, since the key gets its TTL.
    local fence = lease.proposed_fence
    local next_nonce, next_client, next_ttl_ms, next_owner = dequeue_successor(permit_pattern, least_ttl_ms, fence)
    if next_nonce then
      local expiry_ms = string.format('%.0f', now_ms + next_ttl_ms)
      local next_holder = fence .. ':' .. expiry_ms .. ':' .. slot_text .. ':' .. next_owner
      local summary = limit_text .. ':' .. limit_text .. ':' .. first_expiry_ms .. ':' .. expiry_ms .. ':' .. slots
      redis.call('HDEL', lock_key, lease.nonce)
      redis.call('HSET', lock_key, next_nonce, next_holder, 'holders', summary)
      redis.call('PEXPIRE', lock_key, next_ttl_ms)
      if notify(next_client, next_nonce, fence .. ',' .. slot_text) then
        announce_expiry(next_ttl_ms + 0)
        return RELEASED
      end
      -- The next waiter has the permit now, but cannot be notified. So the code below releases the permit in its name.
      -- The waiter rejoins the queue at its next poll.
      lease.nonce = next_nonce
    end
  end
end

-- include read_any_type
--   brings: read_any_type()
-- include counter
--   brings: read_counter(), write_counter(), next_fence()
-- include shares
--   brings: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()
-- include revoke
--   brings: leave_tombstone()

-- Removes the holder `nonce` from `lock_key`. Returns its fence as text, or nil if it was absent or had expired.
local function remove_holder(nonce)
  local holders = get_holders()
  if not holders then
    -- This server may have missed the downgrade to a reader, and still have the lease as an exclusive lock.
    -- include read_exclusive
    --   brings: read_exclusive()
    local fence = read_exclusive(nonce)
    if fence then
      redis.call('DEL', lock_key)
    end
    return fence
  end
  local holder = holders.find(nonce)
  if not holder then
    return nil
  end
  holders.remove(nonce, holder)
  if holder.expiry_ms < now_ms then
    return nil
  end
  return holder.fence
end

-- Returns the answer for one lease.
local function release(lease)
  local deleted_count = 0
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    local fence = lease.fences[i]
    local granted_fence = remove_holder(lease.nonce)
    local had_lock = granted_fence ~= nil
    if had_lock then
      deleted_count = deleted_count + 1
    else
      -- include queue
      --   brings: PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(), extend_queue_ttl()
      -- include entries
      --   brings: first_entry(), put_entry(), leave_queue()
      if lease.entry then
        leave_queue(lease.entry)
      end
      if fence ~= NO_FENCE then
        -- include repair_pause
        --   brings: end_repair_pause()
        -- The lease had a fence, so it was held on other servers. A refused repair may have paused the queue here (R6).
        end_repair_pause()
      end
    end

    -- The steps below use pcall, because their failure must not fail the release.
    -- A third party that releases the lease sends a negative number in place of the fence, and so raises no counter.
    local is_counter_stale = fence ~= granted_fence and fence ~= NO_FENCE and tonumber(fence) > read_counter()
    if is_counter_stale then
      pcall(write_counter, fence)
    end
    local is_permit = lease.slot > 0
    if is_permit and (had_lock or lease.limit > 0) then
      -- include store_limit
      --   brings: store_limit_if_newer()
      pcall(store_limit_if_newer, lease)
    end
    local may_have_room = had_lock or lock_cache.holders ~= nil
    if may_have_room and is_open and redis.pcall('PTTL', queue_key) ~= PTTL_NO_KEY then
      -- include waiters
      --   brings: hand_over()
      pcall(hand_over, lease.proposed_fence)
    end
  end

  local tombstone_error = leave_tombstone(lease.nonce, lease.fences[1], deleted_count, locks_per_lease)
  if tombstone_error then
    return tombstone_error
  end
  if deleted_count == locks_per_lease then
    return RELEASED
  end
  -- include revocation
  --   brings: revocation()
  return revocation(lease.nonce, lease.fences[1], locks_per_lease) or ABSENT
end

-- include each_lease
--   brings: answer_each_lease()
return answer_each_lease(release)

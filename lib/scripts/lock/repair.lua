-- Restores the keys of a valid lease on a server that lacks them: all or none (docs/internals/locks.md, Repair).
-- If somebody else holds one of the locks here, the repair is refused. It then pauses handovers to waiters, so that a
-- later repair can find the lock free.
--
-- KEYS and ARGV are those of parts/share_call.lua. KEYS also has the queues, and each lease's tombstone: a key that
-- exists if a third party has released the lease.
--   slot  is -1 for an exclusive lease.
--   time  is for how many ms a refused repair pauses the queue. The pause lasts at least a second.
--
-- Returns one of the answers below, or an array of them for several leases.

local EXTENDED = 'EXTENDED'  -- The lease has all its locks, for at least ttl_ms.
local FOREIGN = 'FOREIGN'    -- Somebody else holds one of the locks, or the permit's slot. No lock is restored.
local REVOKED = 'REVOKED'    -- Somebody has ended the lease with its release token, as `holdfast break` does (R9).
local LATE = 'LATE'          -- Returned as {LATE, now}. The deadline has passed.
local SHUT = 'SHUT'          -- Returned as {SHUT}. The server is in quarantine, or the caller must be admitted again.

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()
-- include share_call
--   brings: ttl_ms, deadline_ms, retention_ms, owner, locks_per_lease, is_open, leases
-- include read_any_type
--   brings: read_any_type()
-- include queue
--   brings: PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(), extend_queue_ttl()
-- include counter
--   brings: read_counter(), write_counter()
-- include shares
--   brings: get_holders(), is_held_by_other_kind()
-- include entries
--   brings: first_entry(), put_entry(), leave_queue()
-- include repair_pause
--   brings: pause_queue_for_repair(), end_repair_pause()
-- include read_exclusive
--   brings: read_exclusive()
-- include share_permissions
--   brings: permission_error()

local function is_exclusive(lease)
  return lease.slot < 0
end

-- Returns whether another holder of the lock at `lock_key` conflicts with the lease. That holder is never evicted, even
-- if it has no quorum, because it still counts this server's grant towards one (R2).
local function is_blocked_by_other(lease)
  if is_exclusive(lease) then
    return redis.call('PTTL', lock_key) ~= PTTL_NO_KEY and not read_exclusive(lease.nonce)
  end
  local holders = get_holders()
  if not holders or is_held_by_other_kind(holders, lease.limit) then
    return true
  end
  local own_holder = holders.find(lease.nonce)
  if own_holder then
    return own_holder.slot ~= lease.slot
  end
  local is_permit = lease.slot > 0
  return is_permit and holders.count_on_slot(lease.slot) > 0
end

-- Suspends handovers of the lock at `lock_key` to waiters, so that it is free when the lease's holder next tries to
-- restore (repair) its key here (R6).
local function pause_queue_until_retry(lease)
  local SHORTEST_PAUSE_MS = 1000
  local is_permit = lease.slot > 0
  if is_permit then
    -- If the lease is already among the holders, it has reserved its permit's number here. No waiter can get that
    -- permit, so handovers need not pause (S5).
    local holders = get_holders()
    if holders and holders.find(lease.nonce) then
      return
    end
  end
  pause_queue_for_repair(math.max(lease.time + 0, SHORTEST_PAUSE_MS))
end

-- Gives the lock at `lock_key` to the lease. If the lease already has it, its TTL is never shortened.
local function restore_lock(lease, fence)
  -- If the lease's own queue entry stayed, its release would hand the lock back to it (R7).
  if lease.entry then
    leave_queue(lease.entry)
  end
  -- The lease keeps its fence, so later fences of this server must exceed it (R5).
  if tonumber(fence) > read_counter() then
    write_counter(fence)
  end

  if is_exclusive(lease) then
    local left_ms = math.max(redis.call('PTTL', lock_key), ttl_ms)
    redis.call('SET', lock_key, lease.nonce .. ':' .. fence .. ':' .. owner, 'PX', left_ms)
  else
    local holders = get_holders()
    local own_holder = holders.find(lease.nonce)
    local expiry_ms = now_ms + ttl_ms
    if own_holder then
      expiry_ms = math.max(own_holder.expiry_ms, expiry_ms)
    end
    if holders.count <= 0 then
      holders.limit = lease.limit
    end
    holders.put(lease.nonce, {fence = fence, expiry_ms = expiry_ms, slot = lease.slot, owner = owner}, own_holder)
  end
  end_repair_pause()
end

-- Restores all keys of one lease on this server, or none. Returns EXTENDED on success, and otherwise the reason why
-- not.
local function repair(lease)
  if now_ms > deadline_ms then
    return {LATE, now_ms}
  end
  if not is_open then
    return {SHUT}
  end
  local tombstone = redis.call('GET', guard_key .. ':revoked:' .. lease.nonce)
  if tombstone then
    return REVOKED
  end
  local acl_error = not is_exclusive(lease) and permission_error()
  if acl_error then
    return acl_error
  end

  local is_any_blocked = false
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    is_any_blocked = is_any_blocked or is_blocked_by_other(lease)
  end
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    if is_any_blocked then
      pcall(pause_queue_until_retry, lease)
    else
      restore_lock(lease, lease.fences[i])
    end
  end
  if is_any_blocked then
    return FOREIGN
  end
  return EXTENDED
end

-- include each_lease
--   brings: answer_each_lease()
return answer_each_lease(repair)

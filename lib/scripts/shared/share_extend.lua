-- Extends the lease of a reader or a permit, but never adds a holder or shortens a lease. It also downgrades an
-- exclusive lock of the same nonce to a reader. And if this server has given a permit another number (its slot) than
-- the quorum did, it moves the permit to the quorum's number.
--
-- KEYS and ARGV are those of parts/share_call.lua.
--   ttl_ms  may be 0. Then the script only downgrades or moves.
--   time    is when a quorum last confirmed the lease's `limit`, the semaphore's size (parts/store_limit.lua).
--
-- Returns one of the answers below, or an array of them for several leases.

local EXTENDED = 'EXTENDED'  -- All locks last for at least ttl_ms.
-- ABSENT has two meanings. Either the lease is not among a lock's holders or has expired, and nothing is extended. Or
-- a permit was extended, but under another permit number than the quorum gave it (S5).
local ABSENT = 'ABSENT'
local FOREIGN = 'FOREIGN'    -- Somebody else holds a lock exclusively. Nothing is extended.
local LATE = 'LATE'          -- Returned as {LATE, now}. The deadline has passed.
local SHUT = 'SHUT'          -- Returned as {SHUT}. The server has another configuration.

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache, select_lock()
-- include share_call
--   brings: ttl_ms, deadline_ms, config, retention_ms, locks_per_lease, is_open, leases
-- include read_any_type
--   brings: read_any_type()
-- include shares
--   brings: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()
-- include read_exclusive
--   brings: read_exclusive()
-- include share_permissions
--   brings: permission_error()

local READER_SLOT = 0  -- Permits have slot numbers from 1. All readers have this one.

-- Turns the exclusive holder into a reader, which lasts at least as long as the exclusive lock would have (S7).
local function downgrade(nonce)
  local fence, holder_owner = read_exclusive(nonce)
  -- While a cluster moves this hash slot, a script fails on a missing key. Reading a key that never exists triggers
  -- that failure now. A failure after the DEL below would leave the lock free.
  redis.call('PTTL', guard_key .. ':none')
  local left_ms = redis.call('PTTL', lock_key)
  -- The clock is read after the TTL, and rounded up, so that their sum is not too early.
  local later_seconds, later_microseconds = unpack(redis.call('TIME'))
  local later_ms = later_seconds * 1000 + math.ceil(later_microseconds / 1000)
  local expiry_ms = later_ms + math.max(left_ms, ttl_ms)
  redis.call('DEL', lock_key)
  get_holders().put(nonce, {fence = fence, expiry_ms = expiry_ms, slot = READER_SLOT, owner = holder_owner})
end

-- Returns the permit number (slot) to store for the holder. This server may have granted `old_slot`, while the quorum
-- granted lease.slot. The result is one of these (S5):
--   lease.slot   The holder gets the quorum's number, because nobody else has or has reserved it.
--   -lease.slot  A claim: the holder only reserves that number, until a later extension finds it free.
--   old_slot     Nothing changes.
local function decide_slot(holders, lease, old_slot)
  local MAX_HOLDERS_PER_SLOT = 9  -- The holders and claims of a slot are counted in a single digit.
  if old_slot == lease.slot or not is_open or lease.limit == 0 then
    return old_slot
  end
  local claim = -lease.slot
  local rival_count = holders.count_on_slot(lease.slot)
  if old_slot == claim then
    rival_count = rival_count - 1
  end
  if rival_count == 0 and ttl_ms > 0 then
    return lease.slot
  end
  if rival_count < MAX_HOLDERS_PER_SLOT then
    return claim
  end
  return old_slot
end

-- Extends a reader or a permit at `lock_key`. Returns the permit's old and new number (0 for a reader).
local function extend_holder(holders, lease)
  local old_holder = holders.find(lease.nonce)
  local slot = decide_slot(holders, lease, old_holder.slot)
  local expiry_ms = math.max(old_holder.expiry_ms, now_ms + ttl_ms)
  -- PEXPIRE comes first: a server whose memory is full allows it, and then allows the script's further writes.
  holders.set_expiry()
  local new_holder = {fence = old_holder.fence, expiry_ms = expiry_ms, slot = slot, owner = old_holder.owner}
  holders.put(lease.nonce, new_holder, old_holder)
  return old_holder.slot, slot
end

-- Returns ABSENT or FOREIGN if the lease does not hold the lock at `lock_key`, and otherwise nil.
local function why_not_held(lease)
  local holders = get_holders()
  if holders then
    local holder = holders.find(lease.nonce)
    if not holder or holder.expiry_ms < now_ms then
      return ABSENT
    end
    return nil
  end
  local awaits_downgrade = lease.slot == READER_SLOT and read_exclusive(lease.nonce)
  if not awaits_downgrade then
    return FOREIGN
  end
  return nil
end

-- Returns the answer for one lease.
local function extend(lease)
  if now_ms > deadline_ms then
    return {LATE, now_ms}
  end
  if redis.call('HGET', guard_key, 'config') ~= config then
    return {SHUT}
  end
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    local refusal = why_not_held(lease)
    if refusal then
      return refusal
    end
  end

  local answer = EXTENDED
  for i = 1, locks_per_lease do
    select_lock(lease.locks_before + i)
    local holders = get_holders()
    local may_have_room = false
    if holders then
      local old_slot, new_slot = extend_holder(holders, lease)
      may_have_room = new_slot ~= old_slot
      if new_slot ~= lease.slot then
        answer = ABSENT
      end
    elseif permission_error() then
      -- The user may not downgrade, so the lock stays exclusive.
      -- include extend_key
      --   brings: extend_key()
      extend_key(lock_key, ttl_ms)
    else
      downgrade(lease.nonce)
      may_have_room = true
    end

    -- These steps use pcall, because their failure must not fail the extension.
    local is_permit = lease.slot > 0
    if is_permit then
      -- include store_limit
      --   brings: store_limit_if_newer()
      pcall(store_limit_if_newer, lease)
    end
    if may_have_room and is_open then
      -- Redis pays for each function definition in each call, and few extensions need these parts.
      -- include counter
      --   brings: read_counter(), write_counter(), next_fence()
      -- include waiters
      --   brings: hand_over()
      pcall(hand_over, lease.proposed_fence)
    end
  end
  return answer
end

-- With ttl_ms 0, the call only downgrades a lock or moves a permit. Neither works if an ACL permission is missing.
local acl_error = ttl_ms == 0 and permission_error()
if acl_error then
  return acl_error
end
-- include each_lease
--   brings: answer_each_lease()
return answer_each_lease(extend)

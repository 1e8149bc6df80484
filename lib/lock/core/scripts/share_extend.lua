-- Extends the lease of a reader or a permit, but never adds a holder or shortens a lease. The
-- script also downgrades an exclusive lock of the same nonce, and moves a permit to the slot that
-- its quorum agreed on. With ttl 0 the script only downgrades or moves. For the time of a lease,
-- see confirm_limit().
-- Answers as extend does.
-- include node
-- include share_call

-- S7: the reader lasts at least as long as the exclusive lock would have.
local function downgrade(nonce)
  local c, holder = exclusive_grant(nonce)
  -- While a cluster moves this slot, a script fails on a missing key. This read triggers that
  -- failure before the DEL.
  redis.call('PTTL', KEYS[1] .. ':none')
  local left, later = redis.call('PTTL', lock), redis.call('TIME')
  local expiry = later[1] * 1000 + math.ceil(later[2] / 1000) + math.max(left, ttl)
  redis.call('DEL', lock)
  holders().put(nonce, {c = c, expiry = expiry, slot = 0, owner = holder})
end

-- S5: returns the slot that a permit has on this node from now on. A permit first claims the agreed
-- slot (a negative number). An extension grants the slot once no other holder names it.
local function next_slot(lease, old)
  if old.slot == lease.slot or not open or lease.limit == 0 then
    return old.slot
  end
  local others = holders().on_slot(lease.slot) - (old.slot == -lease.slot and 1 or 0)
  if others == 0 and ttl > 0 then
    return lease.slot
  end
  return others < 9 and -lease.slot or old.slot
end

-- Returns whether the node confirms the lease, and whether it may have room for others now.
local function prolong(lease)
  local all = holders()
  if all then
    local old = all.find(lease.nonce)
    local slot = next_slot(lease, old)
    -- The expiry is set first, because a server that is out of memory lets a script continue after
    -- its first write.
    all.set_expiry()
    all.put(lease.nonce, {c = old.c, expiry = math.max(old.expiry, now_ms + ttl), slot = slot, owner = old.owner}, old)
    return slot == lease.slot, slot ~= old.slot
  end
  if not lacks_rights() then
    downgrade(lease.nonce)
    return true, true
  end
  if redis.call('PTTL', lock) < ttl then
    redis.call('PEXPIRE', lock, ttl)
  end
  return true, false
end

local function extend(lease)
  if now_ms > deadline then
    return {'LATE', now_ms}
  end
  if redis.call('HGET', KEYS[1], 'config') ~= config then
    return {'SHUT'}
  end
  for i = 1, names do
    turn_to(lease.locks + i)
    local all = holders()
    local holder = all and all.find(lease.nonce)
    if all and not (holder and holder.expiry >= now_ms) then
      return 'ABSENT'
    end
    if not all and not (lease.slot == 0 and exclusive_grant(lease.nonce)) then
      return 'FOREIGN'
    end
  end

  local answer = 'EXTENDED'
  for i = 1, names do
    turn_to(lease.locks + i)
    local confirmed, has_room = prolong(lease)
    answer = confirmed and answer or 'ABSENT'
    if lease.slot > 0 then
      pcall(confirm_limit, lease)
    end
    if has_room and open then
      pcall(hand_over, lease.hint, retention)
    end
  end
  return answer
end

return ttl == 0 and lacks_rights() or each_lease(extend)

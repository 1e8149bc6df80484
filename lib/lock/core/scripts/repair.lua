-- Puts the keys of a valid lease on a node that lacks them: all or none (docs/internals/locks.md, Repair).
-- Keys and arguments: parts/share_call.lua. An exclusive lease has slot -1. The time of a lease is for how many ms
-- a refusal suspends hand-overs, if that is more than a second.
-- Behind the other keys, the call declares each lease's tombstone and queues.
-- Answers 'EXTENDED'; 'FOREIGN' if another key is in the way; 'REVOKED' if the lease was released by its token;
-- SHUT and LATE as acquire does.
-- include node
-- include share_call

-- R2: a repair never evicts, because a waiter still counts its partial grant.
local function is_blocked(lease)
  if lease.slot < 0 then
    return redis.call('PTTL', lock) ~= -2 and not exclusive_grant(lease.nonce)
  end
  local all = holders()
  if not all or all.count > 0 and (all.limit == 0) ~= (lease.limit == 0) then
    return true
  end
  local own = all.find(lease.nonce)
  if own then
    return own.slot ~= lease.slot
  end
  return lease.slot > 0 and all.on_slot(lease.slot) > 0
end

-- R6: a waiter passes its partial grant from one attempt to the next, unless hand-overs are suspended. With `times`
-- at 5, no script prolongs the way. A permit that has a claim (S5) needs no pause: nobody else gets its slot.
local function suspend_hand_overs(lease)
  if lease.slot > 0 and holders() and holders().find(lease.nonce) then
    return
  end
  local first = first_place()
  if first and string.sub(first, 1, 4) == 'way:' then
    redis.call('ZREM', queue, first)
  end
  put(0, string.format('way:%.0f:0:0:5', now_ms + math.max(lease.time + 0, 1000)))
end

local function restore(lease, fence)
  -- R7: a release would hand the lock to the lease's own place.
  if lease.place then
    leave_queue(lease.place)
  end
  -- R5
  if tonumber(fence) > read_counter() then
    write_counter(fence, retention)
  end
  if lease.slot < 0 then
    local left = math.max(redis.call('PTTL', lock), ttl)
    redis.call('SET', lock, lease.nonce .. ':' .. fence .. ':' .. owner, 'PX', left)
  else
    local all = holders()
    local own = all.find(lease.nonce)
    local expiry = math.max(own and own.expiry or 0, now_ms + ttl)
    all.limit = all.count > 0 and all.limit or lease.limit
    all.put(lease.nonce, {c = fence, expiry = expiry, slot = lease.slot, owner = owner}, own)
  end
  resume_hand_overs()
end

local function repair(lease)
  if now_ms > deadline then
    return {'LATE', now_ms}
  end
  if not open then
    return {'SHUT'}
  end
  if redis.call('GET', KEYS[1] .. ':revoked:' .. lease.nonce) then
    return 'REVOKED'
  end
  local denial = lease.slot >= 0 and lacks_rights()
  if denial then
    return denial
  end
  local blocked = false
  for i = 1, names do
    turn_to(lease.locks + i)
    blocked = blocked or is_blocked(lease)
  end
  for i = 1, names do
    turn_to(lease.locks + i)
    if blocked then
      pcall(suspend_hand_overs, lease)
    else
      restore(lease, ARGV[lease.fences + i])
    end
  end
  return blocked and 'FOREIGN' or 'EXTENDED'
end

return each_lease(repair)

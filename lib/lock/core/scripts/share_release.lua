-- Releases the lease of a reader or a permit, or an attempt to get it, and its place in the queue. Hands the locks
-- over. For the time of a lease, see confirm_limit().
-- Answers as release does with tombstones. Keys and arguments: parts/share_call.lua.
local guard_key = KEYS[1]
-- include node
-- include successor

-- If all permits are taken and none has expired, passes the slot straight to the next caller.
-- Returns whether the slot was passed on.
local function pass_permit_on(_, _, pass, _, retention, _, _, nonce, hint, limit, slot, _, _, fence)
  if limit == '0' or pass == '' or pass ~= guard[1] then
    return false
  end
  local found = redis.pcall('HMGET', lock, 'holders', nonce)
  local full = limit .. ':' .. limit
  local head, soonest, latest, slots = string.match(found[1] or '', '^(' .. full .. ':(%d+):)(%d+)(:1+)$')
  local mine = head and #slots == limit + 1 and string.find(found[2] or '', '^' .. fence .. ':%d+:' .. slot .. ':')
  local kept = mine and now_ms <= soonest + 0 and
               redis.pcall('MGET', tag .. 'holdfast:limit:' .. name, tag .. 'holdfast:wanted:' .. name)
  local since = kept and not kept[2] and string.match(kept[1] or '', '^' .. limit .. ':(%d+)$')
  -- Once a minute, confirm_limit() has to keep the number from expiring.
  if not since or now_ms > since + 60000 then
    return false
  end
  local any_slot = '/' .. limit .. '/%d+$'
  local done, untold = pass_on(any_slot, hint, retention, latest - now_ms, function(next_nonce, ttl, owner)
    local expiry = string.format('%.0f', now_ms + ttl)
    redis.call('HDEL', lock, nonce)
    redis.call('HSET', lock, next_nonce, hint .. ':' .. expiry .. ':' .. slot .. ':' .. owner,
               'holders', head .. expiry .. slots)
    redis.call('PEXPIRE', lock, ttl)
    return hint .. ',' .. slot
  end)
  ARGV[8] = untold or nonce
  return done
end

if #KEYS == 3 and pass_permit_on(unpack(ARGV)) then
  return -1
end
-- include share_call
-- include revoke

-- Returns the counter of the grant if the lease had the lock.
local function remove(nonce)
  local all = holders()
  local holder = all and all.find(nonce)
  if holder then
    all.remove(nonce, holder)
    return holder.expiry >= now_ms and holder.c
  end
  local c = not all and exclusive_grant(nonce)
  if c then
    redis.call('DEL', lock)
  end
  return c
end

local function release(lease)
  local answer = -1
  for i = 1, names do
    turn_to(lease.locks + i)
    local c, fence = remove(lease.nonce), ARGV[lease.fences + i]
    if lease.place and not c then
      leave_queue(lease.place)
    end
    answer = revoke(lease.nonce, fence, c) or c and answer or 'ABSENT'
    if not c and fence ~= '0' then
      resume_hand_overs()
    end

    -- The steps below use pcall, because their failure must not fail the release.
    -- A release by token sends -<ms>.<releaser>, which is meant to read as a negative number: it raises no counter.
    if fence ~= c and fence ~= '0' and tonumber(fence) > read_counter() then
      pcall(write_counter, fence, retention)
    end
    if lease.slot > 0 and (c or lease.limit > 0) then
      pcall(confirm_limit, lease)
    end
    if open and (c or known.holders) then
      pcall(hand_over, lease.hint, retention)
    end
  end
  if answer == 'ABSENT' then
    -- Brings was_revoked(). Defining a function takes time, so only this rare branch does it.
    -- include was_revoked
    local first_fence_index = lease.fences + 1
    local first_fence = ARGV[first_fence_index]
    if was_revoked(lease.nonce, first_fence, names) then
      return 'REVOKED'
    end
  end
  return answer
end

return each_lease(release)

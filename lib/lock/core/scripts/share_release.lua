-- Releases the lease of a reader or a permit, or an attempt to get it, and its place in the queue. Hands the locks
-- over. For the time of a lease, see confirm_limit().
-- Answers as release does.
-- include share_call

-- Returns the counter of the grant if the lease had the lock.
local function remove(nonce)
  local all = holders()
  local holder = all and all.find(nonce)
  if holder then
    all.remove(nonce, holder)
    return holder.c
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
    if lease.place then
      redis.pcall('ZREM', queue, lease.place)
    end
    local c, fence = remove(lease.nonce), ARGV[lease.fences + i]
    answer = c and answer or 'ABSENT'

    -- The release itself must not fail for any of this.
    if fence ~= c and fence ~= '0' and tonumber(fence) > read_counter() then
      pcall(write_counter, fence, retention)
    end
    if lease.limit > 0 and lease.slot > 0 then
      pcall(confirm_limit, lease)
    end
    if open and (c or known.holders) then
      pcall(hand_over, lease.hint, retention)
    end
  end
  return answer
end

return each_lease(release)

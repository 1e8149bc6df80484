-- The usual handover of one exclusive lock, which the caller holds.
--
-- Takes:   RELEASED, CLIENT_LENGTH, proposed_fence, entry_tail, guard_key, now_us, current_pass, fence_floor_text,
--          hash_tag, lock_key, counter_key, queue_key, retention_ms, is_listening(), notification_text(), notify(),
--          announce_expiry()
-- Changes: largest_counter_text
-- Defines: pass_lock_on()

-- include successor
--   brings: dequeue_successor()

-- Gives the lock to the first waiter. If that is not the usual case, changes nothing and returns nil. Otherwise returns
-- the answer of leave.lua, and the waiter's nonce. The answer is nil if the waiter cannot be notified. The script must
-- then release the lock in the name of that waiter, who rejoins the queue at its next poll.
-- before_notifying(value, ttl_ms) is optional. It gets the lock's new content.
local function pass_lock_on(before_notifying)
  local EXCLUSIVE_PATTERN = '$'  -- A Lua pattern. An exclusive waiter's entry ends without "/limit/slot".
  local ANY_TTL = 0              -- The next holder may ask for a TTL as short as it likes.
  local own_client = string.sub(entry_tail, #':' + 1, #':' + CLIENT_LENGTH)
  local next_nonce, next_client, ttl_ms, owner =
    dequeue_successor(EXCLUSIVE_PATTERN, ANY_TTL, proposed_fence, own_client)
  if not next_nonce then
    return nil
  end
  local value = next_nonce .. ':' .. proposed_fence .. ':' .. owner
  redis.call('SET', lock_key, value, 'PX', ttl_ms)
  if before_notifying then
    before_notifying(value, ttl_ms)
  end

  local answer = RELEASED
  if next_client == own_client then
    answer = notification_text(next_nonce, proposed_fence)
  elseif not notify(next_client, next_nonce, proposed_fence) then
    return nil, next_nonce
  end
  announce_expiry(ttl_ms + 0)
  return answer, next_nonce
end

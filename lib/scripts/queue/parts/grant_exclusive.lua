-- Takes:   NO_FENCE, lock_key, lock_cache, write_counter(), next_fence()
-- Defines: grant_exclusive()

-- Sets the lock if it is free, and returns its fencing token as text. Returns nil if the lock is held, or if its
-- counter is at the end of its range. If the server refuses to write, returns nil and the server's error.
-- creates_counter(fence) is optional. It says whether the grant creates a counter that is missing.
local function grant_exclusive(nonce, owner, ttl_ms, proposed_fence, creates_counter)
  local fence = next_fence(proposed_fence, ttl_ms)
  -- include precheck_taken
  --   brings: is_known_taken
  if is_known_taken or not fence then
    return nil
  end
  local reply = redis.pcall('SET', lock_key, nonce .. ':' .. fence .. ':' .. owner, 'NX', 'PX', ttl_ms)
  if not (reply and reply.ok) then
    return nil, reply
  end
  lock_cache.holders = nil
  if proposed_fence ~= NO_FENCE then
    local is_only_raised = creates_counter and not creates_counter(fence)
    write_counter(fence, is_only_raised)
  end
  return fence
end

-- Takes:   COUNTER_BOUND
-- Defines: why_not_set()

-- Returns the answer for a lock that the attempt has not got. `position` counts the attempt's locks from 1.
--   {'OWN', fence}
--   {'BUSY', left_ms, owner, fence, position}
--   {'BUSY', left_ms, '', 0, position, 0, 0, holders, limit} for readers or permits. The zeros stand for a position
--       in the queue and its length, which only wait.lua reports.
--   {'BUSY', ...} with all fields of parts/refusal.lua, for a kept lock
--   `refusal` if the lock is free or cannot be read. That is the server's error, or another reason not to set it.
-- left_ms is -1 for a key that never expires. The key of another program has the owner '' and the fence 0.
local function why_not_set(lock_key, position, lease_nonce, refusal)
  local NONCE_LENGTH, MAX_OWNER_LENGTH = 32, 256

  -- Read the lock even after a refused write: if it is held, BUSY tells the caller more than the server's error.
  local value = redis.pcall('GET', lock_key)
  if not value then
    return refusal or {err = 'ERR a fencing counter has reached the end of its range'}
  end
  local is_string = type(value) == 'string'
  if refusal and not is_string and not string.find(value.err, 'WRONGTYPE', 1, true) then
    return refusal
  end

  local holder_owner, holder_fence, is_kept = '', 0, false
  if is_string then
    local holder_nonce, fence_text, owner_text = string.match(value, '^(%x+):(%d+):(.*)$')
    local fence = holder_nonce and #holder_nonce == NONCE_LENGTH and fence_text + 0
    if fence and fence < COUNTER_BOUND then
      if holder_nonce == lease_nonce then
        return {'OWN', fence}
      end
      holder_owner = string.sub(owner_text, 1, MAX_OWNER_LENGTH)
      holder_fence = fence
      -- include kept_nonce
      --   brings: is_kept_nonce()
      is_kept = is_kept_nonce(holder_nonce)
    end
  end

  local left_ms = redis.pcall('PTTL', lock_key)
  if type(left_ms) ~= 'number' then
    left_ms = -1
  end
  -- Readers and permits share a hash, whose field `holders` begins with "holders:limit:".
  local summary = not is_string and redis.pcall('HGET', lock_key, 'holders')
  if type(summary) == 'string' then
    local holder_count, limit = string.match(summary, '^(%d+):(%d+):')
    return {'BUSY', left_ms, '', 0, position, 0, 0, tonumber(holder_count), tonumber(limit)}
  end
  if is_kept then
    local NOT_SHARED, NO_TIME, KEPT = -1, 0, 1
    return {'BUSY', left_ms, holder_owner, holder_fence, position, 0, 0, NOT_SHARED, NOT_SHARED, NO_TIME, KEPT}
  end
  return {'BUSY', left_ms, holder_owner, holder_fence, position}
end

-- The steps of taking one exclusive lock.
--
-- Takes:   ttl_ms, retention_ms, owner, is_fenced, fence_floor, max_proposed_fence
-- Changes: largest_counter, new_largest_text
-- Defines: choose_fence(), set_lock(), why_not_set(), write_counter()

local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.

-- Returns the fence, or fencing token, of the next grant, as a number and as text. It is the client's proposal, unless
-- that is too small or exceeds max_proposed_fence. Then it is the smallest valid fence.
-- `counter_text` is false for a missing counter.
local function choose_fence(proposed_text, counter_text)
  if not is_fenced then
    return 0, '0'
  end
  local counter = counter_text and string.find(counter_text, '^%d+$') and counter_text + 0
  if not counter or counter >= COUNTER_BOUND then
    -- The counter is missing or invalid. Its last value cannot have exceeded the server's largest counter.
    counter = largest_counter
  end
  local proposed = proposed_text + 0
  if proposed > counter and proposed > fence_floor and proposed <= max_proposed_fence then
    return proposed, proposed_text
  end
  local fence = math.max(counter, fence_floor) + 1
  return fence, string.format('%.0f', fence)
end

-- Returns true if the lock was free and is now set. Otherwise returns false, and the server's error if it gave one.
local function set_lock(lock_key, lease_nonce, fence, fence_text)
  if fence >= COUNTER_BOUND then
    return false
  end
  local reply = redis.pcall('SET', lock_key, lease_nonce .. ':' .. fence_text .. ':' .. owner, 'NX', 'PX', ttl_ms)
  if reply and reply.ok then
    return true
  end
  return false, reply
end

-- Sets the counter to the fence. A new largest counter is only noted: the including script writes it to the guard hash.
local function write_counter(counter_key, fence, fence_text)
  if not is_fenced then
    return
  end
  redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
  if fence > largest_counter then
    largest_counter = fence
    new_largest_text = fence_text
  end
end

-- Returns the answer for a lock that set_lock() has not set. `position` counts the attempt's locks from 1.
--   {'OWN', fence}
--   {'BUSY', left_ms, owner, fence, position}
--   {'BUSY', left_ms, '', 0, position, 0, 0, holders, limit} for readers or permits. The zeros stand for a position
--       in the queue and its length, which only wait.lua reports.
--   {'BUSY', ...} with all fields of parts/refusal.lua, for a kept lock
--   an error
-- left_ms is -1 for a key that never expires. The key of another program has the owner '' and the fence 0.
local function why_not_set(lock_key, position, lease_nonce, set_error)
  local NONCE_LENGTH, MAX_OWNER_LENGTH = 32, 256

  -- Read the lock even after a refused write: if it is held, BUSY tells the caller more than the server's error.
  local value = redis.pcall('GET', lock_key)
  if not value then
    return set_error or {err = 'ERR a fencing counter has reached the end of its range'}
  end
  local is_string = type(value) == 'string'
  if set_error and not is_string and not string.find(value.err, 'WRONGTYPE', 1, true) then
    return set_error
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

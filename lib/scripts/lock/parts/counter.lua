-- Reads and raises the fencing counter at `counter_key`. Each grant takes its fence, or fencing token, from it.
--
-- Takes:   NO_FENCE, guard_key, now_us, fence_floor_text, counter_key, retention_ms
-- Changes: largest_counter_text
-- Defines: read_counter(), write_counter(), next_fence()

local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.

-- Returns the counter. If it is missing, invalid or unreadable, returns `default`. Without a default, returns the
-- largest counter that this server has ever had.
local function read_counter(default)
  local text = redis.pcall('GET', counter_key)
  local counter = type(text) == 'string' and string.match(text, '^%d+$') and text + 0
  if counter and counter < COUNTER_BOUND then
    return counter
  end
  return default or tonumber(largest_counter_text) or 0
end

-- Sets the counter to the fence. Also records the fence in the guard hash if it is the server's largest so far. With
-- `is_only_raised`, a counter that is missing stays so.
local function write_counter(fence_text, is_only_raised)
  if is_only_raised then
    redis.call('SET', counter_key, fence_text, 'XX', 'PX', retention_ms)
  else
    redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
  end
  local largest_counter = tonumber(largest_counter_text) or 0
  if fence_text + 0 > largest_counter then
    redis.call('HSET', guard_key, 'hwm', fence_text)
    largest_counter_text = fence_text
  end
end

-- Returns the fence of the next grant as text: the client's proposal, or the server's time if the proposal is too far
-- ahead. If that is too small, returns the smallest valid fence, or nil at the end of the counter's range.
local function next_fence(proposed_text, ttl_ms)
  if proposed_text == NO_FENCE then
    return NO_FENCE
  end
  local fence_floor = tonumber(fence_floor_text) or 0
  local least_fence = math.max(read_counter(), fence_floor) + 1
  local proposed = proposed_text + 0
  -- include check_proposal
  --   brings: is_too_far_ahead
  if is_too_far_ahead then
    proposed, proposed_text = now_us, string.format('%.0f', now_us)
  end
  if proposed >= least_fence then
    return proposed_text
  end
  if least_fence >= COUNTER_BOUND then
    return nil
  end
  return string.format('%.0f', least_fence)
end

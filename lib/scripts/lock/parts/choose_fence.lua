-- Takes:   guard_key, now_us, ttl_ms, is_fenced, largest_counter, fence_floor
-- Defines: COUNTER_BOUND, choose_fence()

local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.

-- Returns the fence, or fencing token, of the next grant, as a number and as text. It is the client's proposal, or the
-- server's time if the proposal is too far ahead. If that is too small, it is the smallest valid fence.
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
  -- include check_proposal
  --   brings: is_too_far_ahead
  if is_too_far_ahead then
    proposed, proposed_text = now_us, string.format('%.0f', now_us)
  end
  if proposed > counter and proposed > fence_floor then
    return proposed, proposed_text
  end
  local LOW_PART_BOUND = 1e8
  local fence = math.max(counter, fence_floor) + 1
  if fence < LOW_PART_BOUND then
    return fence, string.format('%d', fence)
  end
  -- It is formatted in two parts: %f is slow, and %d has only 32 bits on some servers.
  local low_part = fence % LOW_PART_BOUND
  return fence, string.format('%d%08d', (fence - low_part) / LOW_PART_BOUND, low_part)
end

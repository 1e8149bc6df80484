-- Sets the number of permits of a lock, and grants any new permits to waiters. Holders keep their permits.
--
-- KEYS and ARGV are those of parts/share_call.lua, with one lease of one lock. Its limit is the new number.
--
-- Returns one of the answers below.

local RESIZED = 'RESIZED'  -- The new number of permits is stored.
local LATE = 'LATE'        -- Returned as {LATE, now}. The deadline has passed.
local SHUT = 'SHUT'        -- Returned as {SHUT}. The server has another configuration.

-- include node
--   brings: NONCE_LENGTH, PTTL_NO_KEY, NO_FENCE, guard_key, now_us, now_ms, current_pass, largest_counter_text,
--           fence_floor_text, hash_tag, lock_key, counter_key, lock_name, queue_key, lock_cache
-- include share_call
--   brings: deadline_ms, config, retention_ms, is_open, leases
-- include read_any_type
--   brings: read_any_type()
-- include counter
--   brings: read_counter(), write_counter(), next_fence()
-- include shares
--   brings: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()
-- include waiters
--   brings: hand_over()
-- include store_limit
--   brings: write_permit_limit()

-- Stores `lease.limit` as the number of permits, and returns the answer.
local function resize(lease)
  local CLOCK_ERROR_MS = 5000  -- Holders know this server's clock only roughly.
  if now_ms > deadline_ms then
    return {LATE, now_ms}
  end
  if redis.call('HGET', guard_key, 'config') ~= config then
    return {SHUT}
  end
  -- Until the deadline, other servers may still grant permits by the old limit. Their holders will report that limit,
  -- and the later record wins. So the new limit is dated after the deadline (S6).
  write_permit_limit(lease.limit, deadline_ms + CLOCK_ERROR_MS)
  if is_open then
    pcall(hand_over, lease.proposed_fence)
  end
  return RESIZED
end

-- include each_lease
--   brings: answer_each_lease()
return answer_each_lease(resize)

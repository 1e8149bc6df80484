-- The shortcut of eviction/acquire.lua and eviction/wait.lua for one attempt. It creates no tables, which would double
-- its extra cost.
--
-- Takes:   guard_key, LOCK_BUCKET_FORMAT, MAX_SHADOWS_PER_BUCKET, bucket_field()
-- Defines: grant_one()

-- include string_shadow
--   brings: string_shadow()

-- Returns the fence, and whether a sweep is due (parts/sweep.lua). In all other cases, changes nothing and returns nil.
-- With `waits_key`, the lock must have no queue.
local function grant_one(waits_key)
  local MAX_FENCE_LEAD_US = 86400 * 1000000  -- How far ahead a proposed fence may be (parts/check_attempts.lua).
  local lock_key, counter_key = KEYS[2], KEYS[3]
  local nonce, ttl_ms, deadline_ms, pass, proposed_fence, retention_ms, owner = unpack(ARGV, 1, 7)

  -- Step 1: the server must accept the call, and nobody may wait.
  local guard = redis.call('HMGET', guard_key, 'pass', 'hwm', 'floor', 'shadows', 'shadows_swept')
  local current_pass, largest_counter, fence_floor = guard[1], (guard[2] or 0) + 0, (guard[3] or 0) + 0
  local counts, swept_second = guard[4], guard[5]
  local time = redis.call('TIME')
  local seconds, microseconds = time[1], time[2]
  local now_us = seconds * 1000000 + microseconds
  local now_ms = (now_us - now_us % 1000) / 1000
  if not counts or pass == '' or pass ~= current_pass or now_ms > deadline_ms + 0 then
    return nil
  end
  local is_fenced = proposed_fence ~= '0'
  local counter, anybody_waits  -- Unlike GET, MGET accepts a key of any type.
  if waits_key then
    counter, anybody_waits = unpack(redis.call('MGET', counter_key, waits_key))
  elseif is_fenced then
    counter = redis.call('MGET', counter_key)[1]
  end
  if anybody_waits then
    -- include find_queues
    --   brings: find_queues()
    if find_queues(1) then
      return nil
    end
  end

  -- Step 2: the lock must have no shadow, and its bucket must need neither a split nor cleaning.
  local bucket_count_text, shadow_count_text = string.match(counts, '^(%d+):(%d+)$')
  local bucket_count, new_shadow_count = bucket_count_text + 0, shadow_count_text + 1
  if new_shadow_count > MAX_SHADOWS_PER_BUCKET * bucket_count then
    return nil
  end
  local field = bucket_field(lock_key, LOCK_BUCKET_FORMAT, bucket_count)
  local bucket = redis.call('HGET', guard_key, field) or ''
  if bucket ~= '' then
    local latest_has_expired = string.match(bucket, '^%d+') + 0 < now_ms
    if latest_has_expired or string.find(bucket, ':' .. lock_key, 1, true) then
      return nil
    end
  end

  -- Step 3: set the lock.
  local max_proposed_fence = now_us + MAX_FENCE_LEAD_US
  -- include choose_fence
  --   brings: COUNTER_BOUND, choose_fence()
  local fence, fence_text = choose_fence(proposed_fence, counter)
  local value = nonce .. ':' .. fence_text .. ':' .. owner
  local reply = fence < COUNTER_BOUND and redis.pcall('SET', lock_key, value, 'NX', 'PX', ttl_ms)
  if not (reply and reply.ok) then
    return nil
  end

  -- Step 4: write the shadow and the counter. If that fails, the client undoes its attempt.
  local new_bucket = string_shadow(lock_key, value, now_ms + ttl_ms) .. bucket
  local new_counts = string.format('%s:%d', bucket_count_text, new_shadow_count)
  if fence > largest_counter then
    redis.call('HSET', guard_key, 'shadows', new_counts, field, new_bucket, 'hwm', fence_text)
  else
    redis.call('HSET', guard_key, 'shadows', new_counts, field, new_bucket)
  end
  if is_fenced then
    redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
  end
  return fence, swept_second ~= seconds
end

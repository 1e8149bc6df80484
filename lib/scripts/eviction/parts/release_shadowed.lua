-- The shortcut of eviction/release.lua for a usual call. It releases the locks, and removes their shadows with one
-- write.
--
-- Takes:   run_script()
-- Defines: release_shadowed()

-- Returns the answer of release.lua, and any locks whose shadows need more work. If a lock may be evicted, changes
-- nothing and returns nil.
local function release_shadowed(lock_count)
  local KEYS, ARGV, redis = KEYS, ARGV, redis  -- Locals are faster than globals.
  local find, sub = string.find, string.sub
  local RELEASED = -1       -- An answer of release.lua.
  local EXPIRY_DIGITS = 13  -- A shadow begins with them (parts/shadow_format.lua).
  local PTTL_NO_KEY = -2
  local guard_key, hashes, is_usual_call = KEYS[1], ARGV[#ARGV], true

  -- Step 1: each lock that has a shadow must have its key.
  local fields, field_offset = ARGV, #ARGV - 1 - lock_count
  local buckets = redis.call('HMGET', guard_key, 'shadows', unpack(fields, field_offset + 1, field_offset + lock_count))
  local counts, bucket_offset = buckets[1], 1
  if not counts then
    return nil
  end
  -- include given_buckets
  --   brings: bucket_count, shadow_count
  -- include read_locks
  --   brings: lock_keys, values, queues
  for i = 1, lock_count do
    local may_be_evicted = not values[i] and find(buckets[bucket_offset + i] or '', ':' .. lock_keys[i], 1, true)
    if may_be_evicted and redis.call('PTTL', lock_keys[i]) == PTTL_NO_KEY then  -- MGET does not see readers.
      return nil
    end
  end

  -- Step 2: release the locks. If that or the rest fails, the client repeats its releases.
  -- include release_usual
  --   brings: usual_answers
  local answers = usual_answers
  if not answers then
    local answer = run_script(redis)
    answers = lock_count == 1 and {answer} or answer
  end

  -- Step 3: remove the shadows. A server whose memory is full allows that after a DEL.
  local header_tail, key_length, value_length  -- Of the previous shadow. Formatting is slow.
  local new_buckets = lock_count > 1 and {}    -- By field, because several locks may share a bucket.
  local changes, removed_count = {false, false}, 0  -- Fields of the guard and their values.
  local odd_keys
  for i = 1, lock_count do
    local lock_key, field, value = lock_keys[i], fields[field_offset + i], values[i] or ''
    if #lock_key ~= key_length or #value ~= value_length then
      key_length, value_length = #lock_key, #value
      header_tail = string.format('s%d:%d:', key_length, value_length)
    end
    -- The value has its holder's secret nonce, so no other shadow contains this text.
    local bucket = new_buckets and new_buckets[field] or buckets[bucket_offset + i] or ''
    local tail_start, tail_end = find(bucket, header_tail .. lock_key .. value, 1, true)
    if answers[i] == RELEASED and tail_start then
      local new_bucket = ''
      local has_other_shadows = tail_start > EXPIRY_DIGITS + 1 or tail_end < #bucket
      if has_other_shadows then
        new_bucket = sub(bucket, 1, tail_start - EXPIRY_DIGITS - 1) .. sub(bucket, tail_end + 1)
      end
      if new_buckets then
        new_buckets[field] = new_bucket
      end
      removed_count = removed_count + 1
      changes[2 * removed_count - 1], changes[2 * removed_count] = field, new_bucket
    elseif values[i] and not (answers[i] == 'FOREIGN' and tail_start) then
      odd_keys = odd_keys or {}
      odd_keys[#odd_keys + 1] = lock_key
    end
  end
  if removed_count > 0 then
    local new_counts = string.format('%s:%d', bucket_count, shadow_count - removed_count)
    redis.call('HSET', guard_key, 'shadows', new_counts, unpack(changes))
  end
  return lock_count == 1 and answers[1] or answers, odd_keys
end

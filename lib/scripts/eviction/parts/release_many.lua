-- The shortcut of eviction/release.lua for any number of leases. It runs the script, and removes the shadows of the
-- released locks with one write.
--
-- Takes:   guard_key, lock_count, lock_keys, odd_keys, RELEASED, read_buckets(), run_script()
-- Defines: release_many()

-- Returns the script's answer. Adds each lock whose shadow needs more work to `odd_keys`. If a lease has several locks
-- or a lock may be evicted, changes nothing and returns nil.
local function release_many()
  local EXPIRY_DIGITS = 13  -- A shadow begins with them (parts/shadow_format.lua).
  local PTTL_NO_KEY = -2
  local find, sub = string.find, string.sub  -- Locals are faster than globals.
  local has_one_lock_each = #ARGV == 2 * lock_count + 1 and not find(ARGV[#ARGV], '^before:')
  if not has_one_lock_each then
    return nil
  end

  -- Step 1: each lock that has a shadow must have its key.
  local shadows, fields, old_buckets = read_buckets()
  if not shadows then
    return nil
  end
  local values = redis.call('MGET', unpack(lock_keys))
  for i = 1, lock_count do
    local may_be_evicted = not values[i] and find(old_buckets[i] or '', ':' .. lock_keys[i], 1, true)
    if may_be_evicted and redis.call('PTTL', lock_keys[i]) == PTTL_NO_KEY then  -- MGET does not see readers.
      return nil
    end
  end

  -- Step 2: run the script. If it or the rest fails, the client repeats its releases.
  local answer = run_script(redis)
  local answers = lock_count == 1 and {answer} or answer

  -- Step 3: remove the shadows. A server whose memory is full allows that after the script's DEL.
  local header_tail, key_length, value_length  -- Of the previous shadow. Formatting is slow.
  local new_buckets, guard_changes, removed_count = {}, {}, 0
  for i = 1, lock_count do
    local lock_key, field, value = lock_keys[i], fields[i], values[i] or ''
    if #lock_key ~= key_length or #value ~= value_length then
      key_length, value_length = #lock_key, #value
      header_tail = string.format('s%d:%d:', key_length, value_length)
    end
    -- The value has its holder's secret nonce, so no other shadow contains this text.
    local bucket = new_buckets[field] or old_buckets[i] or ''
    local tail_start, tail_end = find(bucket, header_tail .. lock_key .. value, 1, true)
    if answers[i] == RELEASED and tail_start then
      local new_bucket = ''
      local has_other_shadows = tail_start > EXPIRY_DIGITS + 1 or tail_end < #bucket
      if has_other_shadows then
        new_bucket = sub(bucket, 1, tail_start - EXPIRY_DIGITS - 1) .. sub(bucket, tail_end + 1)
      end
      new_buckets[field] = new_bucket
      removed_count = removed_count + 1
      guard_changes[2 * removed_count - 1], guard_changes[2 * removed_count] = field, new_bucket
    elseif values[i] and not (answers[i] == 'FOREIGN' and tail_start) then
      odd_keys[#odd_keys + 1] = lock_key
    end
  end
  if removed_count > 0 then
    local new_counts = string.format('%d:%d', shadows.bucket_count, shadows.shadow_count - removed_count)
    redis.call('HSET', guard_key, 'shadows', new_counts, unpack(guard_changes))
  end
  return answer
end

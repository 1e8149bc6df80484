-- The shortcut of eviction/acquire.lua for any number of attempts. It runs the script, and adds the shadows of the
-- granted locks with one write.
--
-- Takes:   guard_key, lock_count, lock_keys, odd_keys, MAX_SHADOWS_PER_BUCKET, read_buckets(), run_script()
-- Defines: grant_many()

-- Returns the script's answer, and whether a sweep is due (parts/sweep.lua). Adds each lock whose shadow needs more
-- work to `odd_keys`. If a lock may be evicted, changes nothing and returns nil.
local function grant_many()
  local PTTL_NO_KEY = -2
  local find = string.find  -- Locals are faster than globals.
  local ttl_ms = ARGV[2]

  -- Step 1: each lock that has a shadow must have its key.
  local shadows, fields, old_buckets = read_buckets()
  if not shadows then
    return nil
  end
  local has_shadow = {}
  for i = 1, lock_count do
    local bucket = old_buckets[i]
    if bucket and bucket ~= '' and find(bucket, ':' .. lock_keys[i], 1, true) then
      if redis.call('PTTL', lock_keys[i]) == PTTL_NO_KEY then
        return nil
      end
      has_shadow[i] = true
    end
  end

  -- Step 2: run the script. If it or the rest fails, the client undoes its attempts.
  local answer = run_script(redis)
  local answers = lock_count == 1 and {answer} or answer
  local values = redis.call('MGET', unpack(lock_keys))
  local seconds, microseconds = unpack(redis.call('TIME'))
  local now_ms = seconds * 1000 + math.floor(microseconds / 1000)

  -- Step 3: add the shadows, as long as their buckets need neither a split nor cleaning.
  local room = MAX_SHADOWS_PER_BUCKET * shadows.bucket_count - shadows.shadow_count
  local header_format = string.format('%013.0f', now_ms + ttl_ms) .. 's%d:%d:'  -- See parts/shadow_format.lua.
  local header, key_length, value_length  -- Of the previous shadow. The lengths seldom differ, and formatting is slow.
  local new_buckets, guard_changes, added_count = {}, {}, 0
  for i = 1, lock_count do
    local lock_key, field, value, old_bucket = lock_keys[i], fields[i], values[i], old_buckets[i] or ''
    local is_granted = type(answers[i]) == 'number'
    local needs_cleaning = old_bucket ~= '' and string.match(old_bucket, '^%d+') + 0 < now_ms
    if is_granted and not has_shadow[i] and not needs_cleaning and added_count < room then
      if #lock_key ~= key_length or #value ~= value_length then
        key_length, value_length = #lock_key, #value
        header = string.format(header_format, key_length, value_length)
      end
      local new_bucket = header .. lock_key .. value .. (new_buckets[field] or old_bucket)
      new_buckets[field] = new_bucket
      added_count = added_count + 1
      guard_changes[2 * added_count - 1], guard_changes[2 * added_count] = field, new_bucket
    elseif value and not find(new_buckets[field] or old_bucket, ':' .. lock_key .. value, 1, true) then
      odd_keys[#odd_keys + 1] = lock_key
    end
  end
  if added_count > 0 then
    local new_counts = string.format('%d:%d', shadows.bucket_count, shadows.shadow_count + added_count)
    redis.call('HSET', guard_key, 'shadows', new_counts, unpack(guard_changes))
  end
  return answer, shadows.swept_second ~= seconds
end

-- The shortcut of the wrappers for one reader or permit (E10). The script's own shortcut shows that neither the lock
-- nor its limit is evicted, and says what it has changed. So nothing is read a second time.
--
-- Takes:   guard_key, HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: shadow_usual_share()

-- Returns the bucket without the key's shadow and the expired ones, and how many shadows that removes. If the key has a
-- shadow, also returns its type and value (parts/shadow_format.lua).
local function cut_shadow(bucket, key, now_ms)
  local others, removed_count, found_type, found_value = '', 0, nil, nil
  local start = 1
  while start <= #bucket do
    local expiry_ms, shadow_type, key_length, value_length, key_start =
      string.match(bucket, '^(%d+)(%a)(%d+):(%d+):()', start)
    local value_start = key_start + key_length
    local next_start = value_start + value_length
    if string.sub(bucket, key_start, value_start - 1) == key then
      found_type, found_value = shadow_type, string.sub(bucket, value_start, next_start - 1)
      removed_count = removed_count + 1
    elseif expiry_ms + 0 < now_ms then
      removed_count = removed_count + 1
    else
      others = others .. string.sub(bucket, start, next_start - 1)
    end
    start = next_start
  end
  return others, removed_count, found_type, found_value
end

local has_begun = false  -- Whether the lock has proved not to be evicted, and may have changed since.

local function change_with_shadow(change, count_change)
  local MAX_HOLDERS_WITHOUT_PAGES, MAX_LISTED_HOLDERS = 8, 256  -- As in parts/holders_shadow.lua.
  -- include new_table
  --   brings: BUCKETS_OF_NEW_TABLE
  local lock_key, nonce = KEYS[2], ARGV[8]

  -- Step 1: before the change, check that the lock's shadow keeps its form, and that the table has room.
  local found = {}
  local share, answer = change(function(before)
    local field = bucket_field(lock_key, LOCK_BUCKET_FORMAT, BUCKETS_OF_NEW_TABLE)
    local guard = redis.call('HMGET', guard_key, 'shadows', 'shadows_swept', field)
    local bucket_count, shadow_count = string.match(guard[1] or '', '^(%d+):(%d+)$')
    -- The general path sweeps (E13).
    if not bucket_count or (count_change > 0 and guard[2] ~= before.seconds) then
      return false
    end
    local bucket = guard[3]
    bucket_count = bucket_count + 0
    if bucket_count ~= BUCKETS_OF_NEW_TABLE then
      field = bucket_field(lock_key, LOCK_BUCKET_FORMAT, bucket_count)
      bucket = redis.call('HGET', guard_key, field)
    end
    local others, removed_count, old_type, old_value = cut_shadow(bucket or '', lock_key, before.now_ms)
    local has_pages = old_type == 'b' and old_value == before.summary
    found = {field, others, bucket_count, shadow_count + 0, removed_count, has_pages}
    -- include bucket_load
    --   brings: MAX_SHADOWS_PER_BUCKET
    local has_room = shadow_count + 2 <= MAX_SHADOWS_PER_BUCKET * bucket_count
    local is_evicted = old_type and not before.summary
    local max_count = has_pages and MAX_LISTED_HOLDERS or MAX_HOLDERS_WITHOUT_PAGES
    has_begun = has_room and not is_evicted and before.count + count_change <= max_count
    return has_begun
  end)
  if not share then
    return nil
  end

  -- Step 2: write the shadow, and the page of this holder (E14).
  local field, bucket, bucket_count, old_count, removed_count, has_pages = unpack(found)
  local new_count = old_count - removed_count
  local page_field, page_bucket
  if share.count > 0 then
    local expiry_digits = string.rep('0', 13 - #share.last_ms) .. share.last_ms
    local value = share.summary
    if not has_pages then
      value = table.concat(share.fields or redis.call('HGETALL', lock_key), '\n')
    end
    bucket = expiry_digits .. string.format(has_pages and 'b%d:%d:' or 'h%d:%d:', #lock_key, #value) .. lock_key ..
      value .. bucket
    new_count = new_count + 1
    if has_pages then
      -- include page_key
      --   brings: PAGE_COUNT, page_key()
      local key = page_key(lock_key, tonumber(string.sub(nonce, -2), 16) % PAGE_COUNT)
      page_field = bucket_field(key, LOCK_BUCKET_FORMAT, bucket_count)
      local _, lines
      page_bucket = page_field == field and bucket or redis.call('HGET', guard_key, page_field) or ''
      page_bucket, removed_count, _, lines = cut_shadow(page_bucket, key, share.now_ms)
      lines = lines or ''
      local line_start = string.find(lines, nonce .. '\n', 1, true)
      if line_start then
        local line_end = string.find(lines, '\n', line_start + #nonce + 1, true)
        lines = string.sub(lines, 1, line_start - 1) .. string.sub(lines, line_end + 1)
      end
      if share.own_holder then
        lines = nonce .. '\n' .. share.own_holder .. '\n' .. lines
      end
      new_count = new_count - removed_count
      if lines ~= '' then
        page_bucket = expiry_digits .. string.format('h%d:%d:', #key, #lines) .. key .. lines .. page_bucket
        new_count = new_count + 1
      end
    end
  end
  local changes = {field, bucket, page_field, page_bucket, nil, nil}
  local length = page_field and 4 or 2
  if new_count ~= old_count then
    changes[length + 1], changes[length + 2] = 'shadows', string.format('%d:%d', bucket_count, new_count)
    length = length + 2
  end
  redis.call('HSET', guard_key, unpack(changes, 1, length))
  return answer
end

-- `change` is grant_usual_share() or release_usual_share(), and count_change is 1 or -1 accordingly. Returns the answer
-- of `change`, or nil if nothing has changed.
local function shadow_usual_share(change, count_change)
  local has_succeeded, result =
    xpcall(function() return change_with_shadow(change, count_change) end, function(failure) return failure end)
  if not has_succeeded and has_begun then
    -- A refused command may have left the change half done (E4).
    -- include run_protected
    --   brings: run_protected()
    run_protected({locks = {KEYS[2]}})
  end
  if not has_succeeded then
    error(result, 0)
  end
  return result
end

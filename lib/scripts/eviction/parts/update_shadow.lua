-- Updates the shadow of a key that parts/protect.lua cannot handle in its usual way (E4).
--
-- Takes:   guard_key, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, bucket_field(), parse_shadow(), put_shadow(),
--          read_clock_ms()
-- Defines: update_shadow()

-- include read_any_type
--   brings: read_any_type()

-- `value` is what MGET has returned for the key, or nil if that has failed. parts/protect.lua explains
-- is_close_enough, which is optional.
local function update_shadow(lookup, is_lock, value, may_write_all_pages, is_close_enough)
  local key, shadows = lookup.key, lookup.shadow_table
  local left_ms = redis.call('PTTL', key)
  local now_ms = read_clock_ms()  -- The clock is read after the TTL, so that their sum is not too early.
  if left_ms >= 0 and value == nil then
    value = read_any_type('GET', key)
  end
  if left_ms < 0 then  -- A key without TTL is not ours.
    put_shadow(shadows, lookup.field, key, now_ms)
  elseif type(value) == 'string' then
    -- include nonce_mark
    --   brings: MARKED_LOCK_PATTERN
    local needs_shadow = not is_lock or string.find(value, MARKED_LOCK_PATTERN)
    -- include find_shadow
    --   brings: find_shadow()
    local old = is_close_enough and find_shadow(shadows, key, lookup.field)
    if not (old and is_close_enough(old, value, now_ms + left_ms)) then
      put_shadow(shadows, lookup.field, key, now_ms, needs_shadow and STRING_SHADOW or nil, value, now_ms + left_ms)
    end
  else
    -- include holders_shadow
    --   brings: put_holders_shadow()
    local summary = is_lock and read_any_type('HGET', key, 'holders')
    put_holders_shadow(lookup, summary, now_ms + left_ms, now_ms, may_write_all_pages)
  end
end

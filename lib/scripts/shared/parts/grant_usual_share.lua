-- The shortcut of share_acquire.lua, for a call with one lease of one lock. parts/share_call.lua lists KEYS and ARGV.
--
-- Defines: grant_usual_share()

-- include usual_share
--   brings: read_usual_share()

-- Grants a reader or a permit if there is room for it. Returns the result of read_usual_share(), updated, and the
-- answer of share_acquire.lua. Otherwise changes nothing, and returns nil. It also does so if the optional function
-- may_change returns false for the result of read_usual_share().
local function grant_usual_share(may_change)
  local PTTL_NO_KEY = -2
  local guard_key, lock_key, counter_key = KEYS[1], KEYS[2], KEYS[3]
  local ttl_ms, deadline_ms, pass, _, retention_ms, owner, _, nonce, proposed_fence, limit, slot = unpack(ARGV, 1, 11)
  local hash_tag = string.sub(guard_key, 1, -1 - #'holdfast:guard')
  local lock_name = string.sub(lock_key, #hash_tag + 1)

  -- Step 1: there must be room, and no writer may wait.
  local NEEDS_ROOM = true
  local share, now_us = read_usual_share(hash_tag, lock_name, NEEDS_ROOM)
  local is_permit = limit ~= '0'
  if not share or share.own_holder or share.now_ms > deadline_ms + 0 or (is_permit and share.count >= limit + 0) then
    return nil
  end
  local found = redis.pcall('MGET', counter_key, hash_tag .. 'holdfast:wanted:' .. lock_name,
                            hash_tag .. 'holdfast:limit:' .. lock_name)
  local counter, writer_waits, limit_record = found[1], found[2], found[3]
  if found.err or writer_waits or (not share.summary and redis.call('PTTL', lock_key) ~= PTTL_NO_KEY) then
    return nil
  end
  local free_slots
  if is_permit then
    -- A missing limit may have been evicted. A negative slot accepts only one permit (S4).
    if string.match(limit_record or '', '^%d+') ~= limit or slot + 0 < 1 then
      return nil
    end
    -- include free_slots
    --   brings: list_free_slots()
    free_slots = list_free_slots(share.slots, limit + 0, slot + 0)
  end
  local guard = redis.call('HMGET', guard_key, 'pass', 'hwm', 'floor')
  if pass == '' or pass ~= guard[1] or (is_permit and not free_slots[1]) then
    return nil
  end

  local is_fenced = proposed_fence ~= '0'
  local largest_counter, fence_floor = (guard[2] or 0) + 0, (guard[3] or 0) + 0
  -- include choose_fence
  --   brings: COUNTER_BOUND, choose_fence()
  local fence, fence_text = choose_fence(proposed_fence, counter)
  -- include share_permissions
  --   brings: permission_error()
  if fence >= COUNTER_BOUND or permission_error() or (may_change and not may_change(share)) then
    return nil
  end

  -- Step 2: add the holder.
  -- include format_ms
  --   brings: format_ms()
  local expiry_ms = share.now_ms + ttl_ms
  local expiry_text = format_ms(expiry_ms)
  if not share.summary or expiry_ms < share.first_ms + 0 then
    share.first_ms = expiry_text
  end
  if share.summary and expiry_ms < share.last_ms + 0 then
    ttl_ms = string.format('%d', share.last_ms - share.now_ms)
  else
    share.last_ms = expiry_text
  end
  local answer, slot_text, slots = {'OK', fence}, '0', share.slots
  if is_permit then
    local granted_slot = free_slots[1]
    local digits_before = string.sub(slots, 1, granted_slot - 1) .. string.rep('0', granted_slot - 1 - #slots)
    slots = digits_before .. '1' .. string.sub(slots, granted_slot + 1)
    local text = string.format('%s' .. string.rep(',%d', #free_slots), fence_text, unpack(free_slots))
    answer[1], answer[2], slot_text = 'SLOT', text, string.match(text, ',(%d+)')
  end
  if is_fenced then
    redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
    if fence > largest_counter then
      redis.call('HSET', guard_key, 'hwm', fence_text)
    end
  end
  share.count = share.count + 1
  share.own_holder = fence_text .. ':' .. expiry_text .. ':' .. slot_text .. ':' .. owner
  share.summary =
    string.format('%d:', share.count) .. limit .. ':' .. share.first_ms .. ':' .. share.last_ms .. ':' .. slots
  redis.call('HSET', lock_key, nonce, share.own_holder, 'holders', share.summary)
  redis.call('PEXPIRE', lock_key, ttl_ms)
  return share, answer
end

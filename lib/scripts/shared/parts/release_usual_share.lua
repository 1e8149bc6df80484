-- The shortcut of share_release.lua, for a call with one lease of one lock. parts/share_call.lua lists KEYS and ARGV.
--
-- Defines: release_usual_share()

-- include usual_share
--   brings: read_usual_share()

-- Removes a holder that is on this server just as the caller describes it. Returns the result of read_usual_share(),
-- updated, and the answer of share_release.lua. If the lock's whole hash was read, the first result has it as `fields`.
-- Otherwise changes nothing, and returns nil. It also does so if the optional function may_change returns false for the
-- result of read_usual_share().
local function release_usual_share(may_change)
  local RELEASED = -1
  local MANY_HOLDERS = 32  -- As in parts/holders.lua.
  local guard_key, lock_key = KEYS[1], KEYS[2]
  local nonce, _, limit, slot, _, _, fence = unpack(ARGV, 8, 14)
  local hash_tag = string.sub(guard_key, 1, -1 - #'holdfast:guard')
  local lock_name = string.sub(lock_key, #hash_tag + 1)

  local share = read_usual_share(hash_tag, lock_name)
  local held_fence, expiry_ms, held_slot = string.match(share and share.own_holder or '', '^(%d+):(%d+):(%d+):')
  if held_fence ~= fence or held_slot ~= slot or share.now_ms > expiry_ms + 0 or share.count == MANY_HOLDERS + 1 then
    return nil
  end
  local is_permit = limit ~= '0'
  if is_permit then
    -- include limit_is_recent
    --   brings: is_limit_recent()
    if not is_limit_recent(redis.pcall('GET', hash_tag .. 'holdfast:limit:' .. lock_name), limit, share.now_ms) then
      return nil
    end
  end
  if may_change and not may_change(share) then
    return nil
  end

  local count, first_ms, last_ms, slots = share.count - 1, share.first_ms, share.last_ms, share.slots
  share.count, share.own_holder = count, false
  if count == 0 then
    redis.call('DEL', lock_key)
    return share, RELEASED
  end
  redis.call('HDEL', lock_key, nonce)
  if is_permit then
    slots = string.sub(slots, 1, slot - 1) .. '0' .. string.sub(slots, slot + 1)
  end
  -- The key must not outlast the remaining holders, who may have died.
  local fields = count < MANY_HOLDERS and expiry_ms == last_ms and redis.call('HGETALL', lock_key)
  local summary_index
  if fields then
    first_ms, last_ms = last_ms, first_ms
    for i = 2, #fields, 2 do
      local other_ms = string.match(fields[i], ':(%d+)')  -- All these texts have the same length.
      if fields[i - 1] == 'holders' then
        summary_index = i
      else
        first_ms = other_ms < first_ms and other_ms or first_ms
        last_ms = other_ms > last_ms and other_ms or last_ms
      end
    end
    slots = string.match(slots, '^.*1') or ''
    redis.call('PEXPIRE', lock_key, string.format('%d', math.max(last_ms - share.now_ms, 1)))
  end
  share.last_ms = last_ms
  share.summary = string.format('%d:', count) .. limit .. ':' .. first_ms .. ':' .. last_ms .. ':' .. slots
  redis.call('HSET', lock_key, 'holders', share.summary)
  if fields and may_change then
    fields[summary_index] = share.summary
    share.fields = fields
  end
  return share, RELEASED
end

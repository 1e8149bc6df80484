-- A shortcut for the usual handover: the first waiter is alive, wants the same kind of lock as the holder, and can get
-- the proposed fencing token. It takes two thirds of the time of parts/hand_over.lua, which handles all other cases.
--
-- Takes:   guard_key, now_us, current_pass, fence_floor_text, hash_tag, counter_key, queue_key, retention_ms,
--          is_listening()
-- Changes: largest_counter_text
-- Defines: dequeue_successor()

-- Takes the first waiter out of the queue if it is alive, fits the arguments below, and can get the proposed fence.
-- Raises the counter to that fence, and returns the waiter's nonce, client, ttl_ms and owner. The script must then put
-- the waiter in place of the holder, and notify it. In all other cases, changes nothing and returns nil.
--   kind_pattern  is a Lua pattern for the end of the waiter's entry, which shows the kind of lock that it wants
--   least_ttl_ms  is the shortest TTL that the waiter may ask for
--   own_client    is optional. That client is notified by the script's answer, so it need not listen.
local function dequeue_successor(kind_pattern, least_ttl_ms, proposed_fence, own_client)
  local entry = redis.pcall('ZRANGE', queue_key, '0', '0')[1]
  local nonce, client, ttl_ms = string.match(entry or '', '^(%x+):(%x+):(%d+):' .. current_pass .. kind_pattern)
  if not nonce or ttl_ms + 0 < least_ttl_ms then
    return nil
  end

  local found = redis.pcall('MGET', hash_tag .. 'holdfast:client:' .. client, counter_key)
  local owner = found[1]
  local counter_text = found[2] or largest_counter_text  -- An uncontended grant has created no counter.
  local counter = string.match(counter_text or '', '^%d+$')
  local proposed = proposed_fence + 0  -- Parses in half the time of tonumber().
  -- include check_proposal
  --   brings: is_too_far_ahead
  local fence_floor = tonumber(fence_floor_text) or 0
  local is_fence_usable = counter and proposed > counter + 0 and proposed > fence_floor and not is_too_far_ahead
  if not is_fence_usable then
    return nil
  end
  local is_present = owner and (client == own_client or is_listening(client))
  if not is_present then
    return nil
  end

  local removed_count = redis.pcall('ZREM', queue_key, entry)
  if removed_count ~= 1 then
    return nil
  end
  redis.call('SET', counter_key, proposed_fence, 'PX', retention_ms)
  local largest_counter = tonumber(largest_counter_text) or 0
  if proposed > largest_counter then
    redis.call('HSET', guard_key, 'hwm', proposed_fence)
    largest_counter_text = proposed_fence
  end
  return nonce, client, ttl_ms, owner
end

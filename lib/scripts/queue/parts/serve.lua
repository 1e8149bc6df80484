-- The steps of a handover for one entry of the queue.
--
-- Takes:   PTTL_NO_KEY, NO_FENCE, now_ms, current_pass, hash_tag, lock_key, queue_key, lock_cache, notify(),
--          write_counter(), next_fence(), get_holders(), is_held_by_other_kind(), read_permit_limit(),
--          writer_block_ms(), put_entry()
-- Defines: NEWS_ASK_AGAIN, read_waiter(), serve_exclusive(), serve_shared()

-- include grant_exclusive
--   brings: grant_exclusive()

local NEWS_ASK_AGAIN = 'out'  -- The notification that makes a waiter repeat its attempt.

-- Parses a queue entry into a table. `ticket` is the entry's score. `limit`, the number of permits, and `slot`, the
-- wanted permit's number, are nil for an exclusive waiter.
-- Returns nil if the entry is malformed, if it predates a restart or quarantine (its pass is outdated), or if its
-- client has stopped refreshing the key that shows it to be alive.
local function read_waiter(entry, ticket)
  local ENTRY_PATTERN = '^(%x+):(%x+):(%d+):([^/]*)/?(%d*)/?(%-?%d*)$'
  local nonce, client, ttl_ms, pass, limit, slot = string.match(entry, ENTRY_PATTERN)
  if not nonce or pass ~= current_pass then
    return nil
  end
  local owner = redis.call('GET', hash_tag .. 'holdfast:client:' .. client)
  if not owner then
    return nil
  end
  return {
    entry = entry, ticket = ticket, nonce = nonce, client = client, owner = owner, ttl_ms = ttl_ms,
    limit = tonumber(limit), slot = tonumber(slot),
  }
end

-- Grants the lock, if it is free, to a waiter that wants it exclusively. Returns the fence as text if that succeeds.
-- The script's own caller is not notified. If the grant or the notification fails, the waiter stays in the queue.
local function serve_exclusive(waiter, proposed_fence, is_caller)
  if redis.call('PTTL', lock_key) ~= PTTL_NO_KEY then
    return nil
  end
  -- ZREM comes first: a server whose memory is full allows it, and then allows the script's further writes.
  redis.call('ZREM', queue_key, waiter.entry)
  local fence = grant_exclusive(waiter.nonce, waiter.owner, waiter.ttl_ms, proposed_fence)
  if fence then
    if is_caller or notify(waiter.client, waiter.nonce, fence) then
      return fence
    end
    redis.call('DEL', lock_key)
  end
  put_entry(waiter.entry, waiter.ticket)
  return nil
end

-- Grants a read lock or a permit to the waiter, if one is available. Returns whether the next waiter may be served too.
local function serve_shared(waiter, proposed_fence)
  local nonce, limit = waiter.nonce, waiter.limit
  local known_limit = limit > 0 and read_permit_limit()
  if known_limit and known_limit ~= limit then
    -- The waiter expects another number of permits. The answer to its next attempt will report the right one (S6).
    notify(waiter.client, nonce, NEWS_ASK_AGAIN)
    redis.call('ZREM', queue_key, waiter.entry)
    return true
  end

  -- The include below defines functions, which takes time in each call. It stands here so that exclusive locks skip it.
  -- include grant_share
  --   brings: find_free_slots(), add_holder(), grant_text()
  local free_slots = find_free_slots(limit, waiter.slot)
  if not free_slots then
    return false
  end
  redis.call('ZREM', queue_key, waiter.entry)  -- ZREM comes first, since a server with full memory allows it.
  local fence = next_fence(proposed_fence, waiter.ttl_ms)
  add_holder(nonce, waiter.owner, waiter.ttl_ms, fence, limit, free_slots[1])
  local holders = get_holders()
  if notify(waiter.client, nonce, grant_text(fence, free_slots)) then
    return limit == 0 or holders.count < limit
  end
  holders.remove(nonce, holders.find(nonce))
  put_entry(waiter.entry, waiter.ticket)
  return false
end

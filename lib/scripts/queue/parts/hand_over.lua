-- A handover grants the lock at `lock_key` to the first waiters in its queue (parts/queue.lua), and notifies them.
--
-- Takes:   PTTL_NO_KEY, NO_FENCE, now_ms, current_pass, hash_tag, lock_key, queue_key, lock_cache, PAUSE_TICKET,
--          MAX_PAUSES_IN_A_ROW, is_listening(), notify(), notify_first_waiters(), announce_expiry(), read_counter(),
--          write_counter(), next_fence(), get_holders(), is_held_by_other_kind(), read_permit_limit(),
--          writer_block_ms(), expires_in_ms(), first_entry(), put_entry()
-- Defines: hand_over()

-- Grants the lock to waiters from the front of the queue, until it has no more room or the queue pauses. Drops the
-- entries of dead clients. The script must have checked that this server may grant locks. Two arguments are optional:
--   caller_entry   is the queue entry of the script's own caller, who wants the lock exclusively and is not notified.
--   before_ticket  limits the handover to waiters with a smaller ticket, who began to wait earlier.
-- Returns the fence as text if `caller_entry` has got the lock, and nil in all other cases.
local function hand_over(proposed_fence, caller_entry, before_ticket)
  local MAX_ENTRIES_PER_CALL = 1000
  local entry, ticket = first_entry(before_ticket)
  if not entry then
    return nil
  end

  -- Redis pays for each function definition in each call. So these parts are included only if somebody waits.
  -- include pause
  --   brings: update_pause()
  -- include serve
  --   brings: NEWS_ASK_AGAIN, read_waiter(), serve_exclusive(), serve_shared()

  for turn = 1, MAX_ENTRIES_PER_CALL do
    if turn > 1 then
      entry, ticket = first_entry(before_ticket)
    end
    if not entry or update_pause(entry) > 0 then
      return nil
    end

    local waiter = read_waiter(entry, ticket)
    local is_caller = entry == caller_entry
    local is_present = false  -- Stays false for an entry that is invalid or outdated.
    if waiter then
      is_present = is_caller or is_listening(waiter.client)
    end

    local is_presence_unknown = is_present == nil  -- The ACL forbids asking whether the client listens.

    local may_serve_next, fence
    if is_presence_unknown then
      may_serve_next = false  -- The waiter is neither served nor dropped.
    elseif not is_present then
      redis.call('ZREM', queue_key, entry)
      may_serve_next = true
    elseif waiter.limit then
      may_serve_next = serve_shared(waiter, proposed_fence)
    else
      fence = serve_exclusive(waiter, proposed_fence, is_caller)
      may_serve_next = false
    end

    if not may_serve_next then
      announce_expiry(expires_in_ms())
      if is_caller then
        return fence
      end
      return nil
    end
  end

  -- A longer loop would stall the server. The next waiter is notified to ask again, which resumes the handover.
  local nonce, client = string.match(first_entry() or '', '^(%x+):(%x+):')
  if client then
    notify(client, nonce, NEWS_ASK_AGAIN)
  end
  return nil
end

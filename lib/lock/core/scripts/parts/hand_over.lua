-- A handover grants the selected lock to the first waiters in its queue (parts/queue.lua), and notifies them.
--
-- Takes:   NO_KEY, NO_FENCE, now_ms, current_pass, tag, lock_key, queue_key, cache, PAUSE_TICKET, LAST_PAUSE,
--          is_listening(), notify(), notify_first_waiters(), announce_expiry(), read_counter(), write_counter(),
--          next_fence(), get_holders(), has_other_kind(), read_limit(), writer_block_ms(), expires_in_ms(),
--          first_entry(), put_entry()
-- Defines: hand_over()

-- Serves the queue from its front, as far as the lock has room and unless the queue pauses. Drops the entries of dead
-- clients. The script must have checked the pass. The last two arguments are optional:
--   caller_entry   is the entry of the script's own caller, which wants the lock alone and is notified by the answer.
--                  Returns the fence as text if that caller has the lock now, and nil in all other cases.
--   before_ticket  lets only smaller tickets be served.
local function hand_over(proposed_fence, caller_entry, before_ticket)
  local MAX_SERVED = 1000
  local entry, ticket = first_entry(before_ticket)
  if not entry then
    return nil
  end

  -- Redis pays for each function definition in each call. These are in here, so that an empty queue does not pay.
  -- include pause
  --   brings: update_pause()
  -- include serve
  --   brings: ASK_AGAIN, read_waiter(), serve_exclusive(), serve_shared()

  for turn = 1, MAX_SERVED do
    if turn > 1 then
      entry, ticket = first_entry(before_ticket)
    end
    if not entry or update_pause(entry) > 0 then
      return nil
    end

    local waiter = read_waiter(entry, ticket)
    local is_caller = entry == caller_entry
    local is_present = false
    if waiter then
      is_present = is_caller or is_listening(waiter.client)
    end

    local goes_on, fence
    if is_present == nil then
      goes_on = false  -- The user may not ask who listens, so the waiter is neither served nor dropped.
    elseif not is_present then
      redis.call('ZREM', queue_key, entry)
      goes_on = true
    elseif waiter.limit then
      goes_on = serve_shared(waiter, proposed_fence)
    else
      fence = serve_exclusive(waiter, proposed_fence, is_caller)
      goes_on = false
    end

    if not goes_on then
      announce_expiry(expires_in_ms())
      if is_caller then
        return fence
      end
      return nil
    end
  end

  -- The server has other work, too. The next waiter asks again, which goes on with the queue.
  local nonce, client = string.match(first_entry() or '', '^(%x+):(%x+):')
  if client then
    notify(client, nonce, ASK_AGAIN)
  end
  return nil
end

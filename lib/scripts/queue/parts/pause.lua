-- A lock with a queue goes straight from one waiter to the next, so a client that polls would never find it free. The
-- queue therefore pauses at times, and leaves the free lock to such clients.
-- A pause is the entry "way:end_ms:length_ms:counter:number" at the front of the queue.
--   counter  the fencing counter when the pause began. If it has changed, a poller has had the lock.
--   number   counts the pauses in a row, from 1 to MAX_PAUSES_IN_A_ROW
--
-- Takes:   now_ms, queue_key, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, notify_first_waiters(), read_counter(),
--          write_counter(), put_entry()
-- Defines: pause_queue(), update_pause()

-- Suspends handovers for `length_ms`, so that clients that poll can take the free lock. `number` says which pause of a
-- series this is, from 1. No script runs when the pause ends, so the first waiters are notified to ask again then.
local function pause_queue(length_ms, number)
  local NEWS_FOR_FIRST, NEWS_FOR_OTHERS = 'way', 'behind'
  local counter = read_counter(0)
  if counter == 0 and read_counter() > 0 then
    -- A poller's grant raises a counter that exists, but does not always create one.
    counter = read_counter()
    write_counter(string.format('%.0f', counter))
  end
  local pause = string.format('way:%.0f:%d:%.0f:%d', now_ms + length_ms, length_ms, counter, number)
  put_entry(pause, PAUSE_TICKET)
  notify_first_waiters(NEWS_FOR_FIRST, NEWS_FOR_OTHERS)
end

-- Returns for how many ms handovers stay paused in favour of clients that poll, or 0. `entry` is the queue's first
-- entry, or nil.
-- An expired pause is removed. If a polling client got the lock during it, a further pause begins for the other ones.
local function update_pause(entry)
  local end_ms, length_ms, counter, number = string.match(entry or '', '^way:(%d+):(%d+):(%d+):(%d+)$')
  if not end_ms then
    return 0
  end
  local left_ms = tonumber(end_ms) - now_ms
  if left_ms > 0 then
    return left_ms
  end
  redis.call('ZREM', queue_key, entry)
  local has_poller_come = tonumber(counter) ~= read_counter(0)
  if has_poller_come and tonumber(number) < MAX_PAUSES_IN_A_ROW then
    pause_queue(tonumber(length_ms), number + 1)
    return tonumber(length_ms)
  end
  return 0
end

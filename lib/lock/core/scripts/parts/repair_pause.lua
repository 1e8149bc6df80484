-- A waiter that has the lock on too few servers passes that grant from one attempt to the next, so the real holder's
-- repairs would always fail. A refused repair therefore suspends handovers (R6). It does so by a pause with no length
-- and no counter, whose number is LAST_PAUSE, so that no other pause follows it (parts/pause.lua).
--
-- Takes:   now_ms, queue_key, PAUSE_TICKET, LAST_PAUSE, is_pause(), first_entry(), put_entry()
-- Defines: suspend_hand_overs(), resume_hand_overs()

-- Replaces any pause that the queue has.
local function suspend_hand_overs(duration_ms)
  local entry = first_entry()
  if entry and is_pause(entry) then
    redis.call('ZREM', queue_key, entry)
  end
  put_entry(string.format('way:%.0f:0:0:%d', now_ms + duration_ms, LAST_PAUSE), PAUSE_TICKET)
end

-- Ends the pause of a refused repair. If other holders still need it, they ask for it again.
local function resume_hand_overs()
  local entry = first_entry()
  local is_repair_pause = entry and is_pause(entry) and string.find(entry, '^way:%d+:0:0:' .. LAST_PAUSE .. '$')
  if is_repair_pause then
    redis.pcall('ZREM', queue_key, entry)
  end
end

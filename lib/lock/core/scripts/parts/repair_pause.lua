-- A holder repairs its lock by restoring the key on a server that lacks it. That server may have granted the lock to a
-- waiter, whose every new attempt would get the grant again, so the repair would never succeed. A refused repair
-- therefore suspends handovers (R6). It adds a pause (parts/pause.lua) whose length and counter are 0, and whose number
-- is MAX_PAUSES_IN_A_ROW, so that no other pause follows.
--
-- Takes:   now_ms, queue_key, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(), first_entry(), put_entry()
-- Defines: pause_queue_for_repair(), end_repair_pause()

-- Pauses the queue for `duration_ms`, in place of any pause that it already has.
local function pause_queue_for_repair(duration_ms)
  local entry = first_entry()
  if entry and is_pause(entry) then
    redis.call('ZREM', queue_key, entry)
  end
  put_entry(string.format('way:%.0f:0:0:%d', now_ms + duration_ms, MAX_PAUSES_IN_A_ROW), PAUSE_TICKET)
end

-- Ends the pause of a refused repair. If another holder still needs the pause, its next refused repair starts one.
local function end_repair_pause()
  local entry = first_entry()
  local is_repair_pause = entry and is_pause(entry) and
                          string.find(entry, '^way:%d+:0:0:' .. MAX_PAUSES_IN_A_ROW .. '$')
  if is_repair_pause then
    redis.pcall('ZREM', queue_key, entry)
  end
end

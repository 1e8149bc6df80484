-- A holder repairs its lock by restoring the key on a server that lacks it. That server may have granted the lock to a
-- waiter, whose every new attempt would get the grant again, so the repair would never succeed. A refused repair
-- therefore pauses the queue, which suspends handovers (R6).
-- The pause is the queue entry "way:end_ms:0:0:MAX_PAUSES_IN_A_ROW" (parts/pause.lua). Only end_ms says how long it
-- lasts. The other fields mark it as a repair's pause, and keep another pause from following it.
--
-- Takes:   now_ms, queue_key, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(), first_entry(), put_entry()
-- Defines: pause_queue_for_repair(), end_repair_pause()

-- Suspends handovers to waiters for `duration_ms`, so that a holder can restore (repair) its missing key on this
-- server. Replaces any pause that the queue already has.
local function pause_queue_for_repair(duration_ms)
  local entry = first_entry()
  if entry and is_pause(entry) then
    redis.call('ZREM', queue_key, entry)
  end
  put_entry(string.format('way:%.0f:0:0:%d', now_ms + duration_ms, MAX_PAUSES_IN_A_ROW), PAUSE_TICKET)
end

-- Resumes handovers to waiters, if they were paused so that a holder could restore (repair) its missing key here. If
-- another holder still needs the pause, its next failed repair starts a new one.
local function end_repair_pause()
  local entry = first_entry()
  local is_repair_pause = entry and is_pause(entry) and
                          string.find(entry, '^way:%d+:0:0:' .. MAX_PAUSES_IN_A_ROW .. '$')
  if is_repair_pause then
    redis.pcall('ZREM', queue_key, entry)
  end
end

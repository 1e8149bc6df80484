-- Lets a release pause the queue for clients that poll (parts/pause.lua), in place of a handover.
--
-- Takes:   now_ms, hash_tag, lock_name, queue_key, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(),
--          notify_first_waiters(), read_counter(), first_entry(), put_entry(), hand_over()
-- Defines: pause_or_hand_over()

-- Returns whether clients are known to poll for the lock. Most of them set a flag. A job's scheduler sets none, because
-- it only reads the lock until it is free. So a job record counts like the flag (Q1, Q2).
local function has_pollers()
  local flag_key = hash_tag .. 'holdfast:way:polled:' .. lock_name
  local job_key = hash_tag .. 'holdfast:job:' .. lock_name
  return redis.call('PTTL', flag_key) >= 0 or redis.call('PTTL', job_key) >= 0
end

-- Pauses the queue or hands the lock over. Time is divided into periods, and only the first release in a period pauses.
-- It does so if the holder or a waiter already wanted the lock when the period began. leave.lua explains `mode`.
local function pause_or_hand_over(mode, proposed_fence)
  local PERIOD_KEY_TTL_MS = '10000'  -- The key that notes a period's pause must outlast the period.
  local FIRST_PAUSE = 1              -- Pauses in a row are numbered.
  local pause_ms, period_us, holder_waited, if_polled = string.match(mode, '^(%d+):(%d+):(%d)(.*)$')

  local may_have_pollers = if_polled == '' or has_pollers()
  if may_have_pollers then
    local before_ticket
    if holder_waited == '0' then
      before_ticket = period_us + 0  -- Then the queue pauses only if a waiter came before the period began.
    end
    local first = first_entry(before_ticket)
    if first and not is_pause(first) then
      local period_key = hash_tag .. 'holdfast:way:' .. period_us .. ':' .. lock_name
      local reply = redis.pcall('SET', period_key, '1', 'NX', 'PX', PERIOD_KEY_TTL_MS)
      local is_first_in_period = reply and reply.ok
      if is_first_in_period then
        -- include pause
        --   brings: pause_queue()
        pause_queue(tonumber(pause_ms), FIRST_PAUSE)
        return
      end
    end
  end
  hand_over(proposed_fence)
end

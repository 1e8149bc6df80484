-- Lets a release pause the queue for clients that poll (parts/pause.lua), in place of a handover.
--
-- Takes:   now_ms, hash_tag, lock_name, queue_key, PAUSE_TICKET, MAX_PAUSES_IN_A_ROW, is_pause(),
--          notify_first_waiters(), read_counter(), write_counter(), first_entry(), put_entry(), hand_over()
-- Defines: pause_or_hand_over()

-- Returns whether clients are known to poll for the lock. Most of them set a flag. A job's scheduler sets none, because
-- it only reads the lock until it is free. So a job record counts like the flag (Q1, Q2).
local function has_pollers()
  local flag_key = hash_tag .. 'holdfast:way:polled:' .. lock_name
  local job_key = hash_tag .. 'holdfast:job:' .. lock_name
  return redis.call('PTTL', flag_key) >= 0 or redis.call('PTTL', job_key) >= 0
end

-- Hands the released lock to the next waiter, or pauses the queue: the lock then stays free for clients that poll.
-- Time is divided into periods, and the queue pauses at most once in each. It pauses only if the holder or a waiter
-- already wanted the lock when the period began, since pollers may have had no chance from then on.
-- `mode` is "pause_ms:period_us:holder_waited[:if-polled]", as leave.lua describes it.
local function pause_or_hand_over(mode, proposed_fence)
  local PERIOD_KEY_TTL_MS = '10000'  -- The key that notes a period's pause must outlast the period.
  local FIRST_PAUSE = 1              -- Each pause stores its place in a series, so that the series can be limited.
  local pause_ms, period_us, holder_waited, if_polled = string.match(mode, '^(%d+):(%d+):(%d)(.*)$')

  local may_have_pollers = if_polled == '' or has_pollers()
  if may_have_pollers then
    local before_ticket
    if holder_waited == '0' then
      -- The holder is not known to have waited since before period_us, so look for a waiter that has.
      before_ticket = period_us + 0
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

-- Ends the script with LATE or SHUT for each attempt, unless this server may grant locks to the caller now.
--
-- Takes:   guard_key, deadline_ms, pass, attempt_count, is_fenced
-- Defines: largest_counter, floor, fence_limit

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds

-- A client's clock may be wrong by years, and one such fence would use up the range of the counters.
local DAY_US = 86400 * 1000000
local fence_limit = now_us + DAY_US

local current_pass
local largest_counter = 0  -- No counter on this server has ever been larger. The guard calls it `hwm`.
local floor = 0            -- New fences exceed it, because this server may have lost counters up to there.
if is_fenced then
  local guard = redis.call('HMGET', guard_key, 'pass', 'hwm', 'floor')
  current_pass = guard[1]
  largest_counter = tonumber(guard[2]) or 0
  floor = tonumber(guard[3]) or 0
else
  current_pass = redis.call('HGET', guard_key, 'pass')
end

local refusal
if now_us >= (deadline_ms + 1) * 1000 then
  -- A request may sit in a dead connection's buffer long after its attempt was undone (rule 4).
  refusal = {'LATE', math.floor(now_us / 1000)}
elseif pass == '' or pass ~= current_pass then
  -- The pass is empty during a quarantine, and changes whenever the server may have lost locks.
  refusal = {'SHUT'}
end

if refusal then
  if attempt_count == 1 then
    return refusal
  end
  local refusals = {}
  for attempt = 1, attempt_count do
    refusals[attempt] = refusal
  end
  return refusals
end

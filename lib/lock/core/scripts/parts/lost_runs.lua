-- A node that has lost data may have lost the run records of jobs, and must not vote for their times again (J3).
-- Two fields of the guard tell how far that goes. admit.lua writes them, and a missing one is false:
--   till  the end of the latest quarantine, in Unix ms
--   lost  "loss_time:till": when the node last may have lost data, or 0 for never, and the quarantine that this is for
--
-- Defines: refused_up_to()

-- Returns the latest scheduled time whose run record this node may have lost, or 0 if it has lost none.
local function latest_lost_run(till, lost)
  local EARLY_MS = 1000     -- A run record may be written this long before its time.
  local ROUNDING_MS = 1000  -- A loss time may come from an uptime that was rounded up.

  local bound_by_quarantine = (tonumber(till) or 0) + EARLY_MS
  local loss_time, its_till = string.match(lost or '', '^(%d+):(%d+)$')
  if not loss_time or its_till ~= till then
    return bound_by_quarantine  -- Without a loss time for the latest quarantine, only the end of that is known.
  end
  if loss_time == '0' then
    return 0
  end
  return math.min(tonumber(loss_time) + EARLY_MS + ROUNDING_MS, bound_by_quarantine)
end

-- Returns the latest scheduled time to refuse because of such a record and its deduplication window, or 0.
-- Schedulers get this very limit from job.lua, because they would wait for ever for a time that only fire.lua refuses.
local function refused_up_to(till, lost, deduplication_ms)
  local lost_run = latest_lost_run(till, lost)
  if lost_run > 0 then
    return lost_run + math.max(deduplication_ms, 1)
  end
  return 0
end

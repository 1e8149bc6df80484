-- A node that has lost data may have lost the records of jobs' runs. It must refuse their scheduled times, or the jobs
-- could run twice (J3). The functions here take these values from the node's metadata hash, or false for a missing one:
--   quarantine_end  When the node's latest quarantine ends or ended, in Unix ms.
--   loss_record     "loss_time:end". The node may have lost data up to loss_time, or never if that is 0. The record
--                   counts only if `end` equals quarantine_end, because a later quarantine may mean a later loss.
--   trusted_record  The same, but without the failovers that the user trusts to lose nothing (F10).
--
-- Defines: lost_up_to(), refused_up_to()

-- Returns the latest scheduled time whose run record this node may have lost, or 0 if it has lost none.
local function latest_lost_run(quarantine_end, loss_record)
  local MAX_EARLY_WRITE_MS = 1000  -- A run record may be written this long before its scheduled time.
  local UPTIME_ROUNDING_MS = 1000  -- A loss time may be this much too early, since Redis reports its uptime in seconds.

  local bound_by_quarantine = (tonumber(quarantine_end) or 0) + MAX_EARLY_WRITE_MS
  local loss_time, stored_quarantine_end = string.match(loss_record or '', '^(%d+):(%d+)$')
  if not loss_time or stored_quarantine_end ~= quarantine_end then
    return bound_by_quarantine  -- No loss time is stored for the latest quarantine, so its end is the only bound.
  end
  if loss_time == '0' then
    return 0
  end
  return math.min(tonumber(loss_time) + MAX_EARLY_WRITE_MS + UPTIME_ROUNDING_MS, bound_by_quarantine)
end

-- Returns the latest scheduled time that may have run without a record on this node, or 0. A lost run record also
-- covers the times within `deduplication_ms` after its own.
local function lost_up_to(quarantine_end, loss_record, deduplication_ms)
  local lost_run = latest_lost_run(quarantine_end, loss_record)
  if lost_run > 0 then
    return lost_run + math.max(deduplication_ms, 1)
  end
  return 0
end

-- Returns the latest scheduled time that this node must refuse, or 0. job.lua reports the same limit to schedulers,
-- which would otherwise wait for ever for a time that fire.lua refuses.
local function refused_up_to(quarantine_end, loss_record, trusted_record, deduplication_ms)
  return math.min(lost_up_to(quarantine_end, loss_record, deduplication_ms),
                  lost_up_to(quarantine_end, trusted_record, deduplication_ms))
end

-- J3: returns the latest instant whose mark this node may have lost (Unix ms), or 0 if it has lost none.
-- `till` and `lost` are fields of the guard (admit.lua).
local function lost_up_to(till, lost)
  local quarantined = (tonumber(till) or 0) + 1000
  local since, of = string.match(lost or '', '^(%d+):(%d+)$')
  -- Without a matching field, only the end of the last quarantine is known.
  if not since or of ~= till then
    return quarantined
  end
  -- The margin covers marks that were given early, and an uptime that was rounded up.
  return since == '0' and 0 or math.min(tonumber(since) + 2000, quarantined)
end

-- Returns the latest instant that such a mark would refuse, or 0. Schedulers get this very limit from
-- job.lua, because they would wait for ever for a time that only fire.lua refuses.
local function forgot_up_to(till, lost, apart)
  local instant = lost_up_to(till, lost)
  return instant > 0 and instant + math.max(apart, 1) or 0
end

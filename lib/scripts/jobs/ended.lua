-- Adds the end and the outcome of a job's run to its run record. They decide whether a marked run may be recovered
-- (J26), and are otherwise for display only.
--
-- KEYS  the guard and the job's lock, which are not used
--       the job's entries: lines "scheduled_time:nonce:fence:began:ended:outcome:owner" (fire.lua)
-- ARGV  nonce         identifies the attempt that ran the job
--       retention_ms  how long the entries are kept
--       outcome       how the run ended. Only a loss replaces an outcome that the record already has (J24).
--       ago_ms        how long ago it ended. Left out, it is 0.
--
-- Returns one of the answers below.

local NOTED = 'NOTED'  -- The run record now has this outcome.
local GONE = 'GONE'    -- The run record is missing, or keeps its outcome. Nothing has changed.

local guard_key, entries_key = KEYS[1], KEYS[3]
local nonce, retention_ms, outcome, ago_ms = unpack(ARGV)
local is_loss = outcome == 'lost' or outcome == 'lock lost'  -- A release may reveal these after the first outcome.

-- include read_any_type
--   brings: read_any_type()
-- include text_of
--   brings: text_of()

-- Matches this attempt's record. Captures all fields before `ended`, and then the fields `began`, `ended`, `outcome`
-- and `owner`.
local own_run_pattern = '^(%d+:' .. nonce .. ':%d*:(%d*):)(%d*):([^:]*):(.*)$'

local entries = {}
local is_found = false
for line in string.gmatch(text_of(entries_key), '[^\n]+') do
  local fields_before_end, began, old_end, old_outcome, owner = string.match(line, own_run_pattern)
  local is_unfinished = old_end == '' and old_outcome == ''
  local is_correction = fields_before_end and is_loss and old_outcome ~= outcome
  if is_unfinished or is_correction then
    local time = redis.call('TIME')
    local seconds, microseconds = time[1], time[2]
    local now_ms = seconds * 1000 + math.floor(microseconds / 1000)
    local ended = now_ms - (tonumber(ago_ms) or 0)
    ended = math.max(ended, tonumber(began) or 0)  -- No run ends before it began.
    -- A client may have copied the old outcome into the job record, where the copy with the later end wins.
    ended = math.max(ended, (tonumber(old_end) or 0) + 1)
    line = string.format('%s%.0f:%s:%s', fields_before_end, ended, outcome, owner)
    is_found = true
  end
  entries[#entries + 1] = line
end

if not is_found then
  return GONE
end
-- include allow_writes
--   brings: write_even_when_full()
-- A run without an outcome would be reported as lost.
write_even_when_full(redis.call, 'SET', entries_key, table.concat(entries, '\n'), 'PX', retention_ms)
return NOTED

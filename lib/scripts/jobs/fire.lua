-- Records that the holder of a job's lock runs the job for one scheduled time, unless that time is already taken.
-- The record is this node's vote. With the fence '', the script only checks whether the job may run, and writes
-- nothing. Rules such as J3 are cited from docs/internals/jobs.md.
--
-- KEYS  the guard, a metadata hash that says whether this node may grant locks, and what it may have lost
--       the job's lock, with the value "nonce:fence:owner"
--       the job's entries: one string with a line for each recent run, or for a range of blocked times
-- ARGV  nonce           identifies the caller's attempt at the lock
--       scheduled_time  in Unix ms, like all times here
--       window_ms       the deduplication window: scheduled times that differ by less are one run. 0 counts as 1.
--       fence           the lock's fencing token, or '' only to check
--       retention_ms    how long the entries are kept
--       owner           free text, which refused callers see
--       catch_up_to     the latest scheduled time, if the caller catches up on missed runs, and else '0'. A job that
--                       has never run has missed nothing, so all times up to this one are then blocked instead of run.
--       any number of nonces: the caller's earlier attempts that did not start the job. Their records are dropped.
--       optionally 'timer' or 'repeat', if no scheduler has started the run (J18)
--       optionally 'recover:most:number:time', if an interrupted run may be recovered `most` times (J26). `number` is
--                       0 for the first start, and `time` is the one under which the run record is stored.
--       optionally 'run', to accept a time whose run record this node may have lost (J13)
--
-- The entries are lines, the latest first:
--   scheduled_time:nonce:fence:began:ended:outcome:owner
-- A line with a nonce is a run record. ended.lua fills in `ended` and `outcome`. A leading zero in the fence says that
-- the job may already have run for this time. One leading zero in `began` stands for 'timer', and two for 'repeat'.
-- With 'recover', the owner is followed by a mark: a tab and the number. Recovery k of the run for the time T is stored
-- under the time T + k.
-- A line without a nonce is a cutoff: it blocks all scheduled times up to its own, and its outcome says why.
--
-- Returns the first of these answers that applies. A check never gets GONE, SHUT, EARLY or FORGOT.
--   'GONE'                    This attempt does not hold the lock.
--   {'SHUT'}                  The node is in quarantine, has no guard, or needs this script's wrapper.
--   {'EARLY', now}            The scheduled time is more than 1 s ahead of this node's clock.
--   {'FORGOT', time}          The node refuses all scheduled times up to `time`. It may have lost their run records,
--                             or they are 31 days old.
--   'FIRED' or 'UNSURE'       The latest run record is already this attempt's, for this time.
--   {'OPEN', owner, number, time, holds_lock}
--                             Only with 'recover': this run has no result yet, or was interrupted. A recovery needs
--                             at least this number and time. holds_lock is 1 if the run may still be in progress.
--   {'DONE', owner, outcome}  The entry with this owner and outcome blocks the time.
--   {'RUNS', owner, began}    Only for a check: the attempt of the latest run record still holds the lock.
--   'FREE'                    Only for a check: the job may run.
--   {'DONE', owner, 'new'}    The job had no entries, and has got a cutoff at catch_up_to.
--   'FIRED' or 'UNSURE'       The run record is written.
-- 'UNSURE' replaces 'FIRED' if the time was accepted only because of 'run', or because the user trusts failovers.

local CUTOFF_NONCE = ''  -- A cutoff, which blocks all scheduled times up to its own, is an entry without a nonce.

local guard_key, lock_key, entries_key = KEYS[1], KEYS[2], KEYS[3]
local nonce = ARGV[1]
local scheduled_time = tonumber(ARGV[2])
local window_ms = math.max(tonumber(ARGV[3]), 1)
local fence = ARGV[4]
local retention_ms = ARGV[5]
local owner = ARGV[6]
local catch_up_to = ARGV[7]
local FIRST_EARLIER_NONCE = 8                -- Where the nonces of the caller's earlier attempts begin in ARGV.
local accepts_repeat = ARGV[#ARGV] == 'run'  -- The caller would rather run the job twice than not at all.
local is_check = fence == ''                 -- The caller only asks whether the job may run.

-- include read_any_type
--   brings: read_any_type()
-- include text_of
--   brings: text_of()
-- include lost_runs
--   brings: lost_up_to(), refused_up_to()

local holder_nonce = string.match(text_of(lock_key), '^(%x+):')  -- nil if the lock is free, or another program's.

-- Step 1: unless the caller only checks, decide whether this node may record a run for the scheduled time.
local now
local may_be_repeat = false  -- Whether the job may already have run for this time, and this node has lost the record.
local is_forgotten = false   -- The same, but not merely because of a failover that the user trusts.
if not is_check then
  -- An attempt that does not hold the lock may already have been undone by withdraw.lua. A run record that is written
  -- now would then never be removed.
  if holder_nonce ~= nonce then
    return 'GONE'
  end

  local pass, quarantine_end, loss_record, trusted_record, has_shadows =
    unpack(redis.call('HMGET', guard_key, 'pass', 'till', 'lost', 'trusted', 'shadows'))
  if not pass or pass == '' then
    return {'SHUT'}
  end
  -- Without its wrapper, this script would take evicted run records for missing ones (E1).
  if has_shadows and not KEYS.are_protected then
    return {'SHUT'}
  end

  -- A run record in the future would block the job until then.
  local CLOCK_TOLERANCE_MS = 1000
  local time = redis.call('TIME')
  local seconds, microseconds = time[1], time[2]
  now = seconds * 1000 + math.floor(microseconds / 1000)
  if scheduled_time > now + CLOCK_TOLERANCE_MS then
    return {'EARLY', now}
  end

  may_be_repeat = scheduled_time <= lost_up_to(quarantine_end, loss_record, window_ms)
  local forgotten_up_to = refused_up_to(quarantine_end, loss_record, trusted_record, window_ms)
  is_forgotten = scheduled_time <= forgotten_up_to
  -- Run records also expire, though not within MAX_DELAY_MS. So scheduled times older than that are refused too.
  local MAX_DELAY_MS = 31 * 86400 * 1000
  local too_old_up_to = math.max(now - MAX_DELAY_MS, 0)

  local latest_refused_time = too_old_up_to
  if not accepts_repeat then
    latest_refused_time = math.max(forgotten_up_to, too_old_up_to)
  end
  if scheduled_time <= latest_refused_time then
    return {'FORGOT', latest_refused_time}
  end
end

local success_answer = 'FIRED'
if may_be_repeat then
  success_answer = 'UNSURE'
end

-- Step 2: collect the nonces of the caller's earlier attempts, and read the job's entries without those attempts' run
-- records, which withdraw.lua may not have removed yet. The option 'run' in ARGV is harmlessly collected too.
local is_withdrawn = {}
local trigger_flag = ''
local most_recoveries, recovery, record_time, own_mark = nil, 0, scheduled_time, ''
for i = FIRST_EARLIER_NONCE, #ARGV do
  local argument = ARGV[i]
  if argument == 'timer' then
    trigger_flag = '0'
  elseif argument == 'repeat' then
    trigger_flag = '00'
  elseif string.find(argument, '^recover:') then
    local most, number, time = string.match(argument, '(%d+):(%d+):(%d+)')
    most_recoveries, recovery, record_time = tonumber(most), tonumber(number), tonumber(time)
    own_mark = '\t' .. number
  else
    is_withdrawn[argument] = true
  end
end
local entries = {}
for line in string.gmatch(text_of(entries_key), '[^\n]+') do
  local entry_nonce = string.match(line, '^%d+:(%x*):')
  if entry_nonce and not is_withdrawn[entry_nonce] then
    entries[#entries + 1] = line
  end
end

-- Step 3: look for an entry that blocks the scheduled time. An entry is the record of a run, or a cutoff, which blocks
-- all times up to its own. The search goes from the latest entry back to the latest run record. If that record is this
-- attempt's own, the request is a repeat, and succeeds again despite any later cutoff.
local refusal
for _, line in ipairs(entries) do
  local entry_time, entry_nonce, began, ended, outcome, entry_owner =
    string.match(line, '^(%d+):(%x*):%d*:(%d*):(%d*):([^:]*):(.*)$')
  entry_time = tonumber(entry_time) or 0
  if entry_nonce == nonce and entry_time == record_time then
    return success_answer
  end

  local is_cutoff = entry_nonce == CUTOFF_NONCE
  local unmarked_owner, mark = string.match(entry_owner or '', '^(.*)\t(%d+)$')
  local is_marked = mark and not is_cutoff
  if is_marked then
    entry_owner = unmarked_owner
  end

  -- A marked run is open until it has a result, and may then be started again (J26).
  local is_open = is_marked and (ended == '' or outcome == 'stopped' or outcome == 'lost')
  if is_open and most_recoveries and math.abs(entry_time - mark - scheduled_time) < window_ms then
    -- Each recovery takes one of the milliseconds after the run's time, so any entry beyond these ends the run.
    local next_time = string.match(entries[1], '^%d+') + 1
    local next_recovery = next_time - (entry_time - mark)
    local holds_lock = entry_nonce == holder_nonce and ended == ''
    if next_recovery > most_recoveries and not holds_lock then
      return refusal or {'DONE', entry_owner, outcome}
    end
    if is_check or recovery < next_recovery or record_time < next_time then
      return {'OPEN', entry_owner, next_recovery, next_time, holds_lock and 1 or 0}
    end
    refusal = nil
    break
  end

  -- A run record also blocks the window_ms after its time, whereas a cutoff only blocks times up to its own. But
  -- clients write a cutoff with the outcome 'closed' in place of a lost run record. If this run may be a repeat, that
  -- cutoff blocks as the record would have (J13).
  local has_window = not is_cutoff or (may_be_repeat and outcome == 'closed')
  local first_free_time = entry_time + 1
  if has_window then
    local run_time = entry_time - (is_marked and mark or 0)
    first_free_time = math.max(first_free_time, run_time + window_ms)
  end
  local is_too_early = scheduled_time < first_free_time
  -- On a node that has missed the earlier starts, a 'closed' cutoff stands for them, and lets a recovery pass.
  if is_cutoff and outcome == 'closed' and recovery > 0 then
    is_too_early = record_time <= entry_time
  end

  if not refusal then
    if is_too_early then
      refusal = {'DONE', entry_owner, outcome}
    elseif is_check and entry_nonce == holder_nonce then
      refusal = {'RUNS', entry_owner, tonumber(began)}
    end
  end
  if not is_cutoff then
    break
  end
end
if refusal then
  return refusal
end
if is_check then
  return 'FREE'
end

-- Step 4: write the new entry.
local new_entry, answer
-- A job without entries has missed no runs, unless this node may have lost the entries.
local is_new_job = #entries == 0 and not is_forgotten and recovery == 0
if is_new_job and catch_up_to ~= '0' then
  new_entry = string.format('%s:::%.0f::new:%s', catch_up_to, now, owner)
  answer = {'DONE', owner, 'new'}
else
  if may_be_repeat then
    fence = '0' .. fence
  end
  new_entry = string.format('%.0f:%s:%s:%s%.0f:::%s%s', record_time, nonce, fence, trigger_flag, now, owner, own_mark)
  answer = success_answer
end
local MAX_ENTRIES = 20
local kept_entries = {new_entry, unpack(entries, 1, MAX_ENTRIES - 1)}
redis.call('SET', entries_key, table.concat(kept_entries, '\n'), 'PX', retention_ms)
return answer

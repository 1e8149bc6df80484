-- Reads a job's lock, its entries and its job record. The caller may also send new values for the last two. They are
-- written first, provided that neither has changed since the caller read it.
--
-- KEYS  the guard, the node's metadata hash
--       the job's lock
--       the job's entries: a line for each recent run, or for a cutoff, which blocks all times up to its own (fire.lua)
--       the job record: its schedule, pause state and history (jobs/core/job_state.h)
-- ARGV  only to write: seen_entries, seen_record  the texts as the caller has read them
--                      new_entries, new_record    '' deletes the key
--                      retention_ms               how long both are kept
--       always last:   hash_tag                   what this node's keys begin with, or ''
--
-- Returns {lock_value, lock_left_ms, entries, record, now, pass, till, refused_up_to, failover_at}:
--   lock_value, lock_left_ms  See parts/read_key.lua. Readers and permits are counted, but not listed.
--   entries, record           The texts after this call, or '' for a missing key.
--   now                       This node's Unix time in ms, as text.
--   pass, till                What lock requests must carry ('' in quarantine), and the latest quarantine's end, or ''.
--   refused_up_to             As text, the latest scheduled time that fire.lua refuses to a scheduler because this node
--                             may have lost its run record, or 0 (J3).
--   failover_at               Only if the latest quarantine was the pause of a trusted failover: when it began (F10).
-- Returns {'SHUT'} instead if the node needs this script's wrapper.

local MAX_TEXT_LENGTH = 24000  -- Both texts must fit into one reply.
-- The deduplication window, within which two scheduled times count as one run. Schedulers need none, because they all
-- compute exactly the same times.
local SCHEDULER_WINDOW_MS = 0

local guard_key, lock_key, entries_key, record_key = KEYS[1], KEYS[2], KEYS[3], KEYS[4]
local seen_entries, seen_record, new_entries, new_record, retention_ms = unpack(ARGV, 1, 5)
local hash_tag = ARGV[#ARGV]
local wants_to_write = #ARGV > 5

-- include read_any_type
--   brings: read_any_type()
-- include text_of
--   brings: text_of()
-- include read_key
--   brings: read_key()
-- include lost_runs
--   brings: refused_up_to()

local pass, quarantine_end, loss_record, trusted_record, failover_record, has_shadows =
  unpack(redis.call('HMGET', guard_key, 'pass', 'till', 'lost', 'trusted', 'replaced', 'shadows'))
-- Without its wrapper, this script would take evicted records for missing ones (E1).
if has_shadows and not KEYS.are_protected then
  return {'SHUT'}
end

local entries = string.sub(text_of(entries_key), 1, MAX_TEXT_LENGTH)
local record = string.sub(text_of(record_key), 1, MAX_TEXT_LENGTH)

if wants_to_write and entries == seen_entries and record == seen_record then
  local function store(key, text)
    if text == '' then
      redis.call('DEL', key)
    else
      redis.call('SET', key, text, 'PX', retention_ms)
    end
  end

  -- The server may refuse either write, so their order matters. To pause the job, entries_key is written first, because
  -- a paused job record without a pause entry would count as resumed (J9). Otherwise the job record is written first,
  -- because the new entries are marked as already copied into it.
  local PAUSE_ENTRY_PATTERN = '^%d+::%d*:%d*::paused:'
  local adds_pause = string.find(new_entries, PAUSE_ENTRY_PATTERN) and not string.find(entries, PAUSE_ENTRY_PATTERN)
  if adds_pause then
    store(entries_key, new_entries)
    store(record_key, new_record)
  else
    store(record_key, new_record)
    store(entries_key, new_entries)
  end
  entries, record = new_entries, new_record
end

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_ms = seconds * 1000 + math.floor(microseconds / 1000)

-- read_key() lists the holders whose nonces sort after its second argument. No nonce sorts after this, so it lists
-- none.
local AFTER_ALL_NONCES = 'z'
local lock_value, lock_left_ms = read_key(lock_key, AFTER_ALL_NONCES)

local refused_time = refused_up_to(quarantine_end, loss_record, trusted_record, SCHEDULER_WINDOW_MS)
local failover_at
if trusted_record and string.match(trusted_record, ':(%d+)$') == quarantine_end then
  failover_at = string.match(failover_record or '', '^%d+')
end
return {lock_value, lock_left_ms, entries, record, string.format('%.0f', now_ms), pass or '', quarantine_end or '',
        string.format('%.0f', refused_time), failover_at}

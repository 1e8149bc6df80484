-- Checks whether this master still hears the replicas that it had. If it does not, one of them may have been promoted,
-- and clients must stop using this master (docs/internals/failover.md, F13 to F16).
--
-- KEYS  the guard, whose fields `replicas` and `acked` have the record that is described below
-- ARGV  1  overlap_ms    the time within which a replaced master must stop counting
--       2  timeout_s     the master may drop a replica that has been silent for this long,
--       3  buffer_bytes  or that is this far behind; 0 for no limit
--       4  action        one of the following, or ''
--                        'look'    the client offers to look where its address leads now
--                        'found'   the client has found another master at its address
--                        'forget'  an operator clears the record
--                        'preview' a health check asks for the verdict, and nothing is stored
--       5  found_id      with 'found': the other master's master_replid2, the ID that it had before its promotion
--
-- Returns {verdict, valid_ms, has_turn, heard, expected, in_doubt}
--     verdict   'LONE'      The master has no replica, and has not missed one lately. Or INFO hides its replication.
--               'OK'        It counts.
--               'CUT'       It does not count, because it hears too few replicas.
--               'REPLACED'  It does not count, because a client has found its promoted replica.
--     valid_ms  for how long an OK is valid
--     has_turn  1 if this client is to look where its address leads, else 0
--     heard     how many replicas the master hears
--     expected  how many it should hear
--     in_doubt  only with OK: 1 if a replica has gone missing within the last hour, else 0
-- A replica answers with the error READONLY.

-- After a longer time without a check, nobody can tell why a replica has vanished.
local LONGEST_GAP_S = 35
-- Times are in whole seconds, and replicas that fall silent together have sent their last acknowledgments 1 s apart.
local TIMEOUT_MARGIN_S = 2
local HOUR_S = 3600

local guard_key = KEYS[1]
local overlap_ms = tonumber(ARGV[1])
local timeout_s, buffer_bytes = tonumber(ARGV[2]), tonumber(ARGV[3])
local action, found_id = ARGV[4], ARGV[5]

-- Step 1: read the replicas from INFO.

local info = redis.pcall('INFO', 'replication')
local replication_id = type(info) == 'string' and string.match(info, '\nmaster_replid:(%x+)')
if not replication_id then
  return {'LONE', 0, 0, 0, 0}
end
if not string.find(info, '\nrole:master', 1, true) then
  return redis.error_reply('READONLY it has become a replica')
end

local offset = tonumber(string.match(info, '\nmaster_repl_offset:(%d+)') or 0)
local listed = 0
local longest_lag_s, lowest_offset = 0, offset  -- Among the replicas that are heard.
local times_left_ms = {}  -- For each replica that is heard: how long its latest acknowledgment still counts.
-- A backup with `redis-cli --rdb` is listed too, but has no port.
for acked_offset, lag_s in string.gmatch(info, ',port=[1-9]%d*,state=online,offset=(%d+),lag=(%d+)') do
  listed = listed + 1
  local left_ms = overlap_ms - (lag_s + 1) * 1000  -- The lag is rounded to whole seconds.
  if left_ms >= 1000 then
    times_left_ms[#times_left_ms + 1] = left_ms
    longest_lag_s = math.max(longest_lag_s, tonumber(lag_s))
    lowest_offset = math.min(lowest_offset, tonumber(acked_offset))
  end
end
local heard = #times_left_ms

-- Step 2: read the record. Its times are Unix seconds.

local NEVER = 0
local now = tonumber(redis.call('TIME')[1])

-- A time in the future means that the clock was set back, which must not make a state last for ever.
local function age_s(time)
  return time == NEVER and math.huge or math.abs(now - time)
end

local fields = redis.call('HMGET', guard_key, 'replicas', 'acked')
local stored = fields[1] or ''
-- A record with another ID is void, because the server has been promoted or restarted since (F16).
local record = {string.match(stored, '^' .. replication_id .. ' (%d+) (%d+) (%d+) (%d+) (%d+) (%d+)$')}
local function field(index)
  return tonumber(record[index]) or 0
end
local has_refused_for_an_hour = field(3) ~= NEVER and age_s(field(3)) >= HOUR_S
if action == 'forget' or has_refused_for_an_hour then
  record = {}
end

local expected = field(1)       -- How many replicas the master should hear.
local counted_at = field(2)     -- When the previous check was made, if it found the master counting.
local refused_since = field(3)  -- When the master stopped counting, if it still does not count.
local missed_at = field(4)      -- When a replica last went missing.
local looked_at = field(5)      -- When a client last got the turn to look.
local needed_back = field(6)    -- If the master was replaced: with how many replicas it counts again. Else 0.
-- The oldest and the lowest acknowledgment that the previous check has heard. Version 2.0.0 does not store them.
local old_acked_at, old_acked_offset = string.match(fields[2] or '', '^(%d+) (%d+)$')
local acked_at = now - longest_lag_s

-- Step 3: decide whether the master counts.

if heard < expected and refused_since == NEVER then
  missed_at = now
end

-- Returns whether the master may by now have dropped a replica that has acknowledged nothing beyond this.
local function may_have_dropped(time, acked_offset)
  local is_timed_out = age_s(tonumber(time)) >= timeout_s - TIMEOUT_MARGIN_S
  local is_far_behind = buffer_bytes > 0 and offset - tonumber(acked_offset) >= buffer_bytes
  return is_timed_out or is_far_behind
end

-- F14. A replica that the master has dropped is no longer listed either, but it has not left.
local has_sound_half = 2 * heard >= expected and not may_have_dropped(acked_at, lowest_offset)
local were_sound_lately = age_s(counted_at) <= LONGEST_GAP_S and old_acked_at and
                          not may_have_dropped(old_acked_at, old_acked_offset)
if has_sound_half or were_sound_lately then
  expected = math.min(expected, listed)
end
expected = math.max(expected, heard)

-- F15
if action == 'found' and found_id == replication_id then
  needed_back = heard + 1
elseif heard >= needed_back then
  needed_back = 0
end
local is_replaced = needed_back > 0
local is_in_doubt = age_s(missed_at) < HOUR_S
local has_turn = is_in_doubt and action == 'look' and looked_at ~= now
if has_turn then
  looked_at = now
end

-- F13
local counts = 2 * heard >= expected and not is_replaced
if counts then
  counted_at, refused_since = now, NEVER
elseif refused_since == NEVER then
  counted_at, refused_since = NEVER, now
end

-- Step 4: store the record, and answer.

-- include allow_writes
--   brings: write_even_when_full()

local is_lone = counts and expected == 0 and not is_in_doubt
local text = ''
if not is_lone then
  text = table.concat({replication_id, expected, counted_at, refused_since, missed_at, looked_at, needed_back}, ' ')
end
-- Clients of version 2.0.0 renew only the field `replicas`.
local is_acked_outdated = counts and not is_lone and tonumber(old_acked_at or 0) ~= acked_at
if action ~= 'preview' and (text ~= stored or is_acked_outdated) then
  local acked = is_lone and '' or string.format('%.0f %.0f', acked_at, lowest_offset)
  -- `copied` is for admit.lua, which may have run before the replicas came (F2).
  -- A server that refuses this write grants no locks either, and says why.
  write_even_when_full(redis.pcall, 'HSET', guard_key, 'replicas', text, 'acked', acked, 'copied', '1')
end

local turn = has_turn and 1 or 0
if is_lone then
  return {'LONE', 0, 0, 0, 0}
elseif is_replaced then
  return {'REPLACED', 0, turn, heard, math.max(expected, needed_back)}
elseif not counts then
  return {'CUT', 0, turn, heard, expected}
end

-- The verdict ends when fewer than half of the expected replicas have a recent acknowledgment.
table.sort(times_left_ms)
local valid_ms = times_left_ms[heard + 1 - math.ceil(expected / 2)] or overlap_ms
if is_in_doubt then
  -- 5/12 of the overlap may pass before some client looks, so only the rest remains for the others (F15).
  valid_ms = math.min(valid_ms, math.floor(overlap_ms * 7 / 12))
end
return {'OK', valid_ms, turn, heard, expected, is_in_doubt and 1 or 0}

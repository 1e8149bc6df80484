-- Checks whether this node may grant locks, and puts it into quarantine if it may have forgotten some.
--
-- The node's state is in its guard, a metadata hash. The node is open, and grants locks, if that hash has a pass: a
-- value that each request for a lock must carry. In quarantine the pass is '', and the node grants nothing until all
-- forgotten locks have expired. Then a client runs open.lua.
-- Rules are cited from docs/internals: F2 from failover.md, J3 from jobs.md, E1 from eviction.md.
--
-- KEYS  the guard, a hash whose fields are listed below
-- ARGV  names and values in turn, in any order. All are required, and are explained below, where they are read.
--
-- Returns one of these answers:
--   {'STATE', pass, left_ms, largest_counter, young, now, config, till, cause, server, prefixes, shadows, unstored}
--       pass             '' during a quarantine
--       left_ms          the time until the node can be opened
--       largest_counter  the largest fencing counter that was written on this node
--       young            '1' if the node is open, but too new for others to rely on its largest counter. Else '0'.
--       now              by this node's clock
--       config           the ID of the configuration, which requests to extend a lock must carry
--       till             the end of the latest quarantine, as text, for open.lua
--       cause            one of the causes below
--       server           the run_id that INFO shows to scripts, or '' if they may not call INFO
--       prefixes         the key prefixes that were on record before this call, like `prefix`, with spaces between
--       shadows          '1' if the guard holds copies of keys against eviction, so that scripts need their wrappers
--       unstored         '1' if a read-only client has left a changed server's guard alone. The other fields then
--                        describe what would have been stored.
--   {'MISMATCH', fingerprint, max_ttl_ms}
--       The node is set up for this other configuration. Nothing has changed.
-- If the node is not set up, which means that its guard has no fingerprint, a read-only client gets one of these:
--   {'EMPTY', 'forced'}  An operator has ordered a quarantine.
--   {'STATE', ...}       It is the node's first use. The fields end with `server`, and the pass grants nothing.
--   {'EMPTY'}            All other cases.
-- With may_be_outdated, the error CHANGED says that run_id is outdated. Nothing has changed.

-- Why the node is in quarantine. cause_without_guard() has further causes, for known losses of data.
local NO_CAUSE = ''
local CAUSE_EMPTY = 'empty'           -- The node's metadata hash, the guard, was missing.
local CAUSE_STARTED = 'started'       -- Like CAUSE_EMPTY. Only the `init` of earlier versions has stored it.
local CAUSE_EVICTED = 'evicted'       -- Its server has evicted keys that had no shadows.
local CAUSE_SETUP = 'setup'           -- It got another configuration.
local CAUSE_RESTART = 'restart'       -- Its server was restarted.
local CAUSE_COPY = 'copy'             -- Its data may come from another server, or from a backup.
local CAUSE_MOVED = 'moved'           -- Another server has answered at this node's address.
local CAUSE_FORCED = 'forced'         -- An operator has ordered the quarantine.
local CAUSE_FAILOVER = 'failover'     -- Its server was promoted, and the user trusts failovers.
-- Sent in place of a cause to a read-only client, if the node has never had a lock and so needs no quarantine.
local NEVER_HAD_LOCK = 'unused'

-- A request for a lock must carry the node's current pass. In quarantine the node has this one, which matches none.
local NO_PASS = ''

local guard_key = KEYS[1]

local arguments = {}
for i = 1, #ARGV, 2 do
  arguments[ARGV[i]] = ARGV[i + 1]
end

-- A missing name is an error, so that a misspelled one cannot read as "no".
local function argument(name)
  assert(arguments[name], 'missing argument: ' .. name)
  return arguments[name]
end

-- Points in time are Unix ms. A value that does not apply is '', which tonumber() turns into nil.
local run_id = argument('run_id')  -- The server's run_id, followed by ":offset" if it is a promoted replica.
local fingerprint = argument('fingerprint')  -- Describes the client's configuration.
local max_ttl_ms = tonumber(argument('max_ttl_ms'))  -- Its longest lease, and so the usual length of a quarantine.
local uptime_s = tonumber(argument('uptime_s'))  -- The server's uptime, or 0 if its data may be younger.
-- The client trusts a server that persists each write to keep its locks over a restart.
local trusts_disk = argument('trusts_disk') == '1'
local is_declared_new = argument('is_declared_new') == '1'  -- The user says that this node has never had a lock.
local saw_data_loss = argument('saw_data_loss') == '1'  -- The client saw that the server lost its data while it ran.
local reconfigures = argument('reconfigures') == '1'  -- Install this fingerprint in place of another.
local durability = argument('durability')  -- '1' if the server persists each write, '0' if not, '' to go by the guard.
local seen_counter = tonumber(argument('seen_counter'))  -- The largest fencing counter that the client has seen here.
local client_now = tonumber(argument('client_now'))
local waited_till = argument('waited_till')  -- The end of a quarantine that the client has waited out by its own timer.
-- With `reconfigures`: the longest lease that the other nodes' configurations allow. Else 0.
local other_leases_ms = tonumber(argument('other_leases_ms'))
-- How long this server may go on accepting writes after a failover has replaced it. It is 0 for a seat, a cluster hash
-- slot that votes like a server, because max_ttl_ms then includes that time.
local overlap_ms = tonumber(argument('overlap_ms')) or 0
local is_overlap_exact = argument('is_overlap_exact') == '1'  -- overlap_ms was just read from the server.
-- Only for the master of a Sentinel group: the overlap_ms of clients that reach it without the Sentinels.
local overlap_by_address_ms = tonumber(argument('overlap_by_address_ms'))
local io_threads = argument('io_threads')  -- Only for Redis 8 or later: '1' with I/O threads, and '0' without.
-- The client takes no locks. So write nothing to a node that is not set up, unless it is declared new, and begin no
-- quarantine that other settings could shorten.
local is_read_only = argument('is_read_only') == '1'
-- When the node's latest quarantine ended, as of the last answer that showed the node open to this client.
local seen_till = tonumber(argument('seen_till')) or 0
-- When another server last answered at this address, by this node's clock. nil if the client has seen no such server.
local other_server_at = tonumber(argument('other_server_at'))
local other_server_id = argument('other_server_id')  -- That server's run_id, if the client trusts failovers.
local ran_beside_other = argument('ran_beside_other') == '1'  -- This server's uptime shows that it was running then.
local prefix = argument('prefix')  -- The client's key prefix, as '=' and hexadecimal digits, or '' not to record it.
local may_evict = argument('may_evict') == '1'  -- The server's maxmemory-policy is not known to be noeviction.
-- If the client trusts failovers: how long a promoted server grants no locks (F9).
local failover_pause_ms = tonumber(argument('failover_pause_ms'))
local trusts_failover = failover_pause_ms ~= nil
-- The server's uptime, if it has been a replica since its start.
local replica_uptime_s = tonumber(argument('replica_uptime_s'))
-- The server may have changed since the client read run_id, and INFO would show that.
local may_be_outdated = argument('may_be_outdated') == '1'

local GUARD_FIELDS = {
  'run_id',       -- The server that this script last checked. An operator writes 'quarantine' here to order one.
  'fingerprint',  -- The installed configuration.
  'max_ttl',      -- The longest lease that a quarantine must outlast, in ms.
  'pass',         -- What lock requests must carry: the time in µs when granting began, or '' in quarantine.
  'till',         -- The end of the latest quarantine, by the node's clock.
  'young',        -- The time until which other nodes must not rely on this one's largest counter.
  'hwm',          -- The largest fencing counter that the node has ever had.
  'floor',        -- The node may have lost counters up to this value, so new ones exceed it. open.lua raises it.
  'config',       -- The ID of the configuration: the time in µs at which it was installed.
  'durable',      -- '1' if the server persists each write, '0' if not.
  'copied',       -- '1' if another server may have a copy of the data.
  'wall',         -- The end of the latest quarantine, by a client's clock.
  'cause',        -- Why the node is in quarantine.
  'new',          -- The server's run_id, if an operator has declared that it never had a lock.
  'checked',      -- The server that `overlap` and `threads` describe. Guards of formats 1 and 2 lack all three.
  'overlap',      -- For how many ms that server still writes after its replicas have left it.
  'threads',      -- '1' if that server is Redis 8 or later with I/O threads.
  -- "loss_time:quarantine_end": records of jobs' runs may be lost up to loss_time. Void once the quarantine's end
  -- changes.
  'lost',
  'trusted',      -- Like `lost`, but without the failovers that the user trusts.
  'replaced',     -- "time:run_id": when the latest trusted failover was found, and which server it had replaced.
  'prefixes',     -- The key prefixes in use, each preceded by the Unix second at which it was recorded.
  'shadows',      -- Exists if the guard holds copies of keys against eviction (parts/shadow_format.lua).
}

-- Returns a whole number as text. Lua's own conversion would round it to 14 digits.
local function as_text(number)
  return string.format('%.0f', number)
end

local function as_flag(condition)
  return condition and '1' or '0'
end

-- include write_guard
--   brings: write_guard()

-- Step 1: read the clock and the node's guard, its metadata hash.

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds
local now = math.floor(now_us / 1000)

local guard_values = redis.call('HMGET', guard_key, unpack(GUARD_FIELDS))

-- Step 2: refuse a client with another configuration. Then parse the fields of the guard.

local _, old_fingerprint, old_max_ttl_text = unpack(guard_values)
local old_max_ttl_ms = tonumber(old_max_ttl_text) or 0

-- Returns the part of a fingerprint that says which slots of a cluster are used, or nil if it has none.
local function seat_layout(some_fingerprint)
  return string.match(some_fingerprint, '^schema=%d+ (seats=%d+ groups=%d+) ')
end

local is_set_up = old_fingerprint ~= false
local installs_config = old_fingerprint ~= fingerprint  -- The node's first configuration, or another one.
local replaces_config = is_set_up and installs_config
if replaces_config then
  -- A new configuration must keep a cluster's keys in the same hash slots, or old and new clients would not exclude
  -- each other. Outside a cluster, seat_layout() is nil for both fingerprints.
  local may_replace = reconfigures and seat_layout(old_fingerprint) == seat_layout(fingerprint)
  if not may_replace then
    return {'MISMATCH', old_fingerprint, old_max_ttl_ms}
  end
end

local guard = {}                         -- The fields as they were before this call, as text. A missing field is false.
for i, value in ipairs(guard_values) do  -- ipairs() stops only at nil, so it goes on past a missing field.
  guard[GUARD_FIELDS[i]] = value
end

local old_till = tonumber(guard.till) or 0         -- The end of the latest quarantine, by the node's clock.
local old_client_till = tonumber(guard.wall) or 0  -- The same end, by a client's clock.
local old_overlap_ms = tonumber(guard.overlap)     -- How long the last master may write after a failover, or nil.
local was_durable = guard.durable ~= '0'           -- A guard of format 1 lacks the field, which counts as yes.
local was_copied = guard.copied == '1'             -- Another server may have had a copy of the data.
local had_io_threads = guard.threads == '1'
-- An operator has ordered a quarantine (docs/advanced/maintenance.md, Backups and moved addresses).
local is_forced = guard.run_id == 'quarantine'

-- The node's state. The next steps change it, and step 8 stores it.
local pass = guard.pass or NO_PASS
local till, client_till = old_till, old_client_till  -- The quarantine's end, by the node's clock and by a client's.
local cause = guard.cause or NO_CAUSE
-- A new node may not know the fencing counters that are in use. So until this time, a node that has lost its counters
-- must not rely on this one's largest counter to restore them.
local too_new_till = tonumber(guard.young) or 0
local largest_counter = tonumber(guard.hwm) or 0
local fence_floor = tonumber(guard.floor) or 0  -- The node may have lost counters up to this value.
local config = guard.config or ''               -- The ID of the installed configuration.

-- Step 3: read from INFO whether the server has lost data by a flush or an eviction.
-- The client has checked that too, and sends the result as saw_data_loss. But data may have been lost since then. If
-- scripts may not call INFO, the client's result is the only evidence.

local info = redis.pcall('INFO')
if type(info) ~= 'string' then
  info = ''
end

local function info_has(text)
  return string.find(info, text, 1, true) ~= nil
end

local shown_run_id = string.match(info, '\nrun_id:(%x+)') or ''
local has_evicted = string.find(info, '\nevicted_keys:[1-9]') ~= nil

-- A connection can outlast a failover and the return to its server, or a proxy can move it. The new master must not be
-- admitted under its old ID, which would begin a full quarantine (F9).
if may_be_outdated and shown_run_id ~= '' then
  local shown_offset = string.match(info, '\nsecond_repl_offset:(%d+)')
  local is_other_server = shown_run_id ~= string.match(run_id, '^%x*')
  local was_promoted_since = shown_offset and run_id ~= shown_run_id .. ':' .. shown_offset
  if is_other_server or was_promoted_since then
    return redis.error_reply('CHANGED the server has failed over since this connection was made')
  end
end

-- Returns whether the server has run FLUSHALL, FLUSHDB or SWAPDB since its start.
local function was_flushed()
  local statistics = redis.pcall('INFO', 'commandstats')
  if type(statistics) ~= 'string' then
    return false
  end
  return string.find(statistics, 'cmdstat_flush%a+:calls=[1-9]') ~= nil or
         string.find(statistics, 'cmdstat_swapdb:calls=[1-9]') ~= nil
end

-- Returns whether this node never had a lock: the client's options or an operator's entry in the metadata hash say so,
-- and the server shows no sign of lost data.
local function is_first_use()
  local is_said_to_be_new = is_declared_new or guard.new == run_id
  return is_said_to_be_new and not saw_data_loss and not has_evicted and not was_flushed()
end

-- Step 4: if the node is not set up, a read-only client gets its answer here, so that nothing is written.

if is_read_only and not is_set_up and not is_declared_new then
  if is_forced then
    return {'EMPTY', CAUSE_FORCED}
  end
  if not is_first_use() then
    return {'EMPTY'}
  end
  local placeholder_pass, left_ms, no_counter, young, no_config, no_till = 'none', 0, 0, '1', '', '0'
  return {'STATE', placeholder_pass, left_ms, no_counter, young, now, no_config, no_till, NEVER_HAD_LOCK, shown_run_id}
end

-- Step 5: find out whether the guard was written on this very server, and whether its uptime and disk can be trusted.

-- A promoted replica has the ID "run_id:offset". Without replicas of its own, its ID later shrinks to "run_id".
-- Returns whether a stored ID is `id`, with or without such a suffix.
local function is_id_of(stored_id, id)
  return stored_id == id or string.sub(stored_id or '', 1, #id + 1) == id .. ':'
end

-- Returns run_id if `stored_id` names this server, and otherwise `stored_id`.
local function normalize_server_id(stored_id)
  if is_id_of(stored_id, run_id) then
    return run_id
  end
  return stored_id
end

-- Two values for admitted_id, the ID of the server on which the node's metadata was written. They replace a stored ID
-- that cannot be trusted, and never match a real server's ID.
local NO_SERVER_ID = false  -- Step 6 treats the node as empty. A missing hash field also reads as false.
local OTHER_SERVER_ID = ''  -- Step 6 treats the guard as that of another server.
local admitted_id = normalize_server_id(guard.run_id)
-- The ID of the server that the stored fields `overlap` and `threads` describe.
local checked_id = normalize_server_id(guard.checked)

local id_to_store = run_id
if admitted_id == run_id then
  id_to_store = guard.run_id  -- Keeps any ":offset" suffix, which clients that connected earlier still send.
end

-- Another server may have a copy of the data if a replica follows this one, or did so lately.
local may_have_copy = not (info_has('connected_slaves:0') and info_has('repl_backlog_active:0'))
local was_promoted = string.find(run_id, ':', 1, true) ~= nil
-- The server is set up for failovers: it has min-replicas-to-write, or the client has found it through Sentinels.
local may_fail_over = info_has('min_slaves_good_slaves:') or overlap_by_address_ms ~= nil

-- A master that a failover has replaced may go on accepting writes for a time, the overlap. The node's metadata has the
-- old master's overlap, and the client sends the one that this server is configured for. The longer one counts (F4).
local old_master_writes_ms = 0
if old_overlap_ms or was_promoted or may_fail_over then
  old_master_writes_ms = math.max(old_overlap_ms or 0, overlap_ms)
end

-- Redis 8 with I/O threads may lose acknowledged writes in a restart, so its disk is not trusted. The same goes for a
-- Redis 8 whose guard does not say whether there were threads, as on a cluster or in formats 1 and 2.
local threads_are_unknown = io_threads ~= '' and checked_id ~= admitted_id
if had_io_threads or threads_are_unknown then
  trusts_disk = false
end

-- Returns whether no lock of the other server that the client has seen at this address can be missing here: a
-- quarantine has outlasted its leases, or a trusted failover has replaced it. Each client that saw that server reports
-- it, and none of them must begin a second quarantine.
local function is_other_server_covered()
  if till >= other_server_at + max_ttl_ms then
    return true
  end
  local replaced_at, replaced_id = string.match(guard.replaced or '', '^(%d+):(.*)$')
  if not trusts_failover or not replaced_at then
    return false
  end
  -- A demoted master goes on answering reads, so the times alone do not suffice.
  return other_server_at <= tonumber(replaced_at) or is_id_of(replaced_id, other_server_id)
end

-- Keys have no shadows until a client finds that the server may evict them (E1).
local may_have_evicted_locks = is_set_up and may_evict and has_evicted and not guard.shadows

-- Whether this server was promoted with all data of the master that the guard names, as the user trusts (F9). That is
-- not so if the client has seen a later quarantine at this address, or a third server.
local has_inherited_guard = admitted_id ~= NO_SERVER_ID and admitted_id ~= run_id and not is_forced
local was_replica = replica_uptime_s ~= nil
local is_trusted_failover = trusts_failover and was_replica and has_inherited_guard and till >= seen_till and
                            not may_have_evicted_locks
if is_trusted_failover and other_server_at and not is_id_of(guard.run_id, other_server_id) then
  is_trusted_failover = is_other_server_covered()
end

-- An address may move to another server and back. This server's guard then looks sound, but it lacks the locks that the
-- other server granted. Only the client can know. One sign is that the client has seen a newer guard at this address:
-- one with a later end of quarantine, or with the same end and a larger counter. Both values only grow.
local guard_is_outdated = till < seen_till or (till == seen_till and largest_counter < seen_counter)
local address_has_moved
if admitted_id ~= run_id then
  -- The server has changed. If it was already running while the previous one still answered, that was no restart.
  address_has_moved = other_server_at and ran_beside_other
elseif guard_is_outdated then
  address_has_moved = true
elseif other_server_at then
  local opened_at_us = tonumber(pass) or 0
  local was_open_beside_other = pass ~= NO_PASS and opened_at_us < other_server_at * 1000
  address_has_moved = (ran_beside_other or was_open_beside_other) and not is_other_server_covered()
end
if address_has_moved and admitted_id ~= NO_SERVER_ID then
  admitted_id = OTHER_SERVER_ID
  uptime_s = 0
  largest_counter = math.max(largest_counter, seen_counter)
end
if address_has_moved or guard_is_outdated then
  trusts_disk = false
end
if till < seen_till then
  -- The client has seen a later quarantine at this address than this server has stored. So another server may have
  -- recorded runs here since this one started.
  uptime_s = 0
end

local is_same_server = admitted_id == run_id

-- Whether the data may come from another server or a backup. The uptime does not show when such data arrived.
local data_may_be_copy = false
if admitted_id == NO_SERVER_ID then
  -- An empty server that is set up for failovers may be a promoted replica that has since lost its data.
  data_may_be_copy = may_fail_over
elseif not is_same_server then
  -- A flush deletes the node's metadata. So if a flushed server has metadata from an earlier server, it came from a
  -- backup.
  data_may_be_copy = was_copied or may_fail_over or is_forced or was_flushed()
end

-- Step 6: decide whether the node is open or in quarantine.

-- The longest lease that a quarantine must outlast. Until the node opens, that may be a lease of the old configuration.
local longest_lease_ms = math.max(max_ttl_ms, old_max_ttl_ms, other_leases_ms)
-- Whether leases may exist that were granted under another configuration.
local leases_may_differ = installs_config or other_leases_ms > 0
local max_ttl_to_store = max_ttl_ms
if pass == NO_PASS or leases_may_differ then
  max_ttl_to_store = longest_lease_ms
end

-- A new value for the pass, which each request for a lock must carry. The current time differs from all earlier passes.
local fresh_pass = as_text(now_us)
if installs_config then
  config = fresh_pass
end

local NOTHING_LOST = 0  -- The loss_time of a node that has never lost data.
local loss_time  -- Up to when the node may have lost the run records of jobs. nil unless this call finds that out (J3).

local function begin_quarantine(quarantine_end, new_cause)
  pass = NO_PASS
  till = quarantine_end
  cause = new_cause
end

-- Opens a node that has never had a lock, without a quarantine.
local function open_for_first_use()
  pass = fresh_pass
  till = now
  cause = NO_CAUSE
  too_new_till = now + max_ttl_ms
  loss_time = NOTHING_LOST
end

-- Returns the quarantine's cause for a node whose guard, its metadata hash, is missing.
local function cause_without_guard()
  local is_flushed = was_flushed()
  if is_flushed and has_evicted then
    return 'flushed or evicted'
  elseif is_flushed then
    return 'flushed'
  elseif has_evicted then
    return CAUSE_EVICTED
  elseif saw_data_loss then
    return 'lost'
  end
  return CAUSE_EMPTY
end

-- Returns the quarantine's cause for a node whose metadata exists, but does not name the running server.
local function cause_with_old_guard()
  if is_forced then
    return CAUSE_FORCED
  elseif data_may_be_copy then
    return CAUSE_COPY
  elseif address_has_moved then
    return CAUSE_MOVED
  end
  return CAUSE_RESTART
end

-- Returns the time of the data loss that caused the node's previous quarantine, by the field `lost` or `trusted`. If
-- that time is unknown, returns an upper bound: the end of that quarantine.
local function previous_data_loss_time(record)
  local stored_time, stored_quarantine_end = string.match(record or '', '^(%d+):(%d+)$')
  if stored_quarantine_end == guard.till then
    return tonumber(stored_time)
  end
  return old_till
end

-- Counts the quarantine of a promoted server from its start, but pauses grants for a moment. So the next fencing token
-- exceeds any that the failover has lost, even if it comes from a clock that is a little behind (F9).
local function pause_after_trusted_failover()
  local pause_end = math.max(now - replica_uptime_s * 1000 + max_ttl_ms, now + failover_pause_ms)
  local unfinished_till = 0
  if pass == NO_PASS then
    unfinished_till = math.max(till, now + client_till - client_now)
  end
  if unfinished_till > now then
    begin_quarantine(math.max(unfinished_till, pause_end), cause)
  else
    begin_quarantine(pause_end, CAUSE_FAILOVER)
  end
  -- A quarantine is cut to these two lengths, and max_ttl may be shorter than the pause.
  longest_lease_ms = math.max(longest_lease_ms, failover_pause_ms)
  max_ttl_to_store = math.max(max_ttl_to_store, failover_pause_ms)
  too_new_till = math.min(too_new_till, now + longest_lease_ms)
  largest_counter = math.max(largest_counter, seen_counter)
end

if reconfigures and (replaces_config or other_leases_ms > 0) then
  is_trusted_failover = false
  -- The leases of the old configuration must expire first, however durable the node is. A new node has no such
  -- leases, but must wait too, because new nodes could form a quorum among themselves.
  begin_quarantine(math.max(till, now + longest_lease_ms), CAUSE_SETUP)

elseif admitted_id == NO_SERVER_ID then
  if is_first_use() then
    open_for_first_use()
  else
    -- The uptime does not show when the data was lost, or when the address moved here.
    begin_quarantine(now + max_ttl_ms, cause_without_guard())
    loss_time = math.max(now, client_now)
  end

elseif is_trusted_failover then
  pause_after_trusted_failover()

elseif not is_same_server then
  -- In two cases, the uptime does not show up to when runs may be forgotten. The data may come from a backup or another
  -- server, and have arrived at any time. Or a stored counter, which is a time in µs, is later than the start that the
  -- uptime implies. Then the server's clock has been changed, and the uptime is wrong.
  local counter_is_after_start = largest_counter > (client_now - uptime_s * 1000) * 1000
  if data_may_be_copy or counter_is_after_start then
    uptime_s = 0
  end

  -- A durable server keeps its locks over a restart. But a copy, or an older state of the disk, may lack the latest
  -- locks. And a server whose clock is ahead drops locks as expired while it loads them.
  local CLOCK_TOLERANCE_MS = 1000
  local data_is_current = not data_may_be_copy and largest_counter >= seen_counter
  local clock_is_ahead = now > client_now + CLOCK_TOLERANCE_MS
  local kept_its_locks = trusts_disk and was_durable and data_is_current and not clock_is_ahead
  if kept_its_locks then
    -- No new quarantine is needed. A node that was granting locks goes on, but changes the pass that requests must
    -- carry, so that requests and queue entries from before the restart are void.
    if pass ~= NO_PASS then
      pass = fresh_pass
    end
  else
    -- The server may have lost locks, so a quarantine begins. The stored end times are capped at one longest lease from
    -- now, because another server with another clock may have written them.
    local unfinished_till = 0
    if pass == NO_PASS then
      unfinished_till = math.min(till, now + longest_lease_ms)
    end
    too_new_till = math.min(too_new_till, now + longest_lease_ms)

    -- It counts from now, because a server that was started from a backup looks the same, and the old one may have
    -- granted locks until the address moved.
    begin_quarantine(math.max(unfinished_till, now + max_ttl_ms), cause_with_old_guard())
    loss_time = math.max(math.max(now, client_now) - uptime_s * 1000, previous_data_loss_time(guard.lost))
  end

elseif pass == NO_PASS and (cause == CAUSE_EMPTY or cause == CAUSE_STARTED) and is_first_use() then
  -- The client that began the quarantine did not know that this is the node's first use.
  open_for_first_use()
end

if may_have_evicted_locks then
  begin_quarantine(math.max(till, now + max_ttl_ms), cause == CAUSE_SETUP and cause or CAUSE_EVICTED)
  loss_time = math.max(now, client_now, previous_data_loss_time(guard.lost))
end
local is_open = pass ~= NO_PASS

-- Step 7: adjust the end of a quarantine.

-- After a failover, the previous master may grant leases until it stops accepting writes. The quarantine must outlast
-- those leases too (F2).
local may_have_replaced_master = old_master_writes_ms > 0 and (was_promoted or data_may_be_copy)
if not is_open and not is_same_server and may_have_replaced_master and not is_trusted_failover then
  local last_lease_ms = max_ttl_ms
  if cause == CAUSE_SETUP and leases_may_differ then
    last_lease_ms = longest_lease_ms  -- The previous master still grants leases by the old configuration.
  end
  local quarantine_ms = old_master_writes_ms + last_lease_ms
  till = math.max(till, now + quarantine_ms)
  longest_lease_ms = math.max(longest_lease_ms, quarantine_ms)
  -- Store the quarantine's full length as max_ttl, because later calls cap the quarantine by that field.
  max_ttl_to_store = math.max(max_ttl_to_store, quarantine_ms)
end

-- The node's clock may be set during a quarantine. So the end is also stored by a client's clock, and the later end
-- counts. Both are capped at the length of a full quarantine from now.
if not is_open then
  if till ~= old_till then
    client_till = client_now + till - now
  end
  till = math.min(till, now + longest_lease_ms)
  client_till = math.min(client_till, client_now + longest_lease_ms)
end
local till_text = as_text(till)

-- Step 8: store what has changed.

-- The first client that stores a new server's state decides on its quarantine for all clients. A read-only client may
-- lack their settings, such as trustFailover, or the permission to write, so it leaves that to them (F9). But no
-- setting shortens the quarantine after the restart of a server that was not durable, and an early start helps all.
local has_replicated = was_promoted or string.find(info, '\ntotal_net_repl_input_bytes:[1-9]') ~= nil
local is_plain_restart = cause == CAUSE_RESTART and not was_durable and not has_replicated
local is_unstored = is_read_only and is_set_up and (may_have_evicted_locks or not is_same_server)
if is_unstored and is_plain_restart then
  local may_write = pcall(write_guard, 'cause', cause)
  is_unstored = not may_write
end
local write_or_raise = write_guard
if is_unstored then
  write_guard = function() end
elseif is_read_only and is_same_server then
  -- Only facts such as the server's settings can have changed, and other clients store them too.
  write_guard = function(...) pcall(write_or_raise, ...) end
end

local is_durable = durability == '1'
if durability == '' then
  is_durable = is_same_server and was_durable
end

local end_has_changed = till ~= old_till or client_till ~= old_client_till
local storage_has_changed = is_durable ~= was_durable or may_have_copy ~= was_copied or not guard.durable
if not is_same_server or installs_config or end_has_changed or storage_has_changed then
  write_guard('run_id', id_to_store,
              'fingerprint', fingerprint,
              'max_ttl', as_text(max_ttl_to_store),
              'pass', pass,
              'till', till_text,
              'young', as_text(too_new_till),
              'hwm', as_text(largest_counter),
              'floor', as_text(fence_floor),
              'config', config,
              'durable', as_flag(is_durable),
              'copied', as_flag(may_have_copy),
              'wall', as_text(client_till),
              'cause', cause,
              'new', '')  -- Clears an operator's declaration that the server never had a lock: it works only once.
end

-- Store loss_time, the time up to which this node may have lost the records of jobs' runs (J3). Skip that if a previous
-- master may have written later records: jobs then assume a loss up to the quarantine's end.
if loss_time then
  local has_hash_tag = string.sub(guard_key, 1, 1) == '{'
  -- A seat may have come from any server. Other keys with a tag may have replaced untagged ones, but not in a restart.
  local may_have_moved = has_hash_tag and (overlap_ms == 0 or cause ~= CAUSE_RESTART)
  local other_master_may_write = old_master_writes_ms > 0 and (may_fail_over or address_has_moved)
  local may_have_had_master = data_may_be_copy or was_promoted or other_master_may_write or may_have_moved
  if loss_time == NOTHING_LOST or not may_have_had_master then
    write_guard('lost', as_text(loss_time) .. ':' .. till_text)
  end
end

-- After a trusted failover, jobs are refused only for earlier losses. Runs up to now are flagged, because their records
-- are missing if the failover did lose writes (F10).
if is_trusted_failover then
  local previous_loss_time = previous_data_loss_time(guard.lost)
  local trusted_loss_time = math.min(previous_loss_time, previous_data_loss_time(guard.trusted))
  write_guard('lost', as_text(math.max(now, client_now, previous_loss_time)) .. ':' .. till_text,
              'trusted', as_text(trusted_loss_time) .. ':' .. till_text,
              'replaced', as_text(now) .. ':' .. guard.run_id)
end

-- Store the overlap: how long this server may go on accepting writes after a failover. In quarantine the stored value
-- is never lowered, because it may describe a previous master that still writes. Nor is it lowered unless overlap_ms
-- was just read from the server's configuration, or while clients without Sentinels may need it (F4).
if overlap_ms > 0 then
  local overlap_to_store = overlap_ms
  local may_lower_overlap = is_overlap_exact and is_open and old_overlap_ms ~= overlap_by_address_ms
  if not may_lower_overlap then
    overlap_to_store = math.max(overlap_ms, old_overlap_ms or 0)
  end
  if checked_id ~= run_id or overlap_to_store ~= old_overlap_ms then
    write_guard('checked', id_to_store, 'overlap', as_text(overlap_to_store), 'threads', io_threads)
  end
end

-- Step 9: list the key prefixes in use, and record the client's. The latest record comes first.

local MAX_PREFIXES = 8
local MAX_PREFIX_LENGTH = 200
local PREFIX_LIFETIME_S = 25 * 3600  -- So that a daily job stays listed.
local PREFIX_REFRESH_S = 10 * 60     -- A prefix's record is rewritten at most this often.

local listed_prefixes = {}
local prefix_records = {seconds .. prefix}
local must_record_prefix = prefix ~= ''
for recorded_at, recorded_prefix in string.gmatch(guard.prefixes or '', '(%d+)(=%x*)') do
  local age_s = math.abs(seconds - recorded_at)
  if age_s < PREFIX_LIFETIME_S and #listed_prefixes < MAX_PREFIXES and #recorded_prefix <= MAX_PREFIX_LENGTH then
    listed_prefixes[#listed_prefixes + 1] = recorded_prefix
    if recorded_prefix == prefix then
      must_record_prefix = age_s >= PREFIX_REFRESH_S
    elseif #prefix_records < MAX_PREFIXES then
      prefix_records[#prefix_records + 1] = recorded_at .. recorded_prefix
    end
  end
end
if must_record_prefix then
  -- The list of prefixes is only informative, so a server that refuses this write, as when its memory is full, must not
  -- fail the script. The client could then not release its locks there.
  redis.pcall('HSET', guard_key, 'prefixes', table.concat(prefix_records, ' '))
end

-- Step 10: on a server that may evict keys, turn on the shadows: the guard's copies of those keys (E1).

local has_shadows = guard.shadows ~= false
if may_evict and not has_shadows and not is_unstored then
  -- Connected clients must run this script again, to learn of the shadows. So the values that their requests carry
  -- change. Each grows by only 1 µs, because it also records when the node was opened or configured.
  local old_pass, old_config = pass, config
  config = as_text((tonumber(config) or 0) + 1)
  if is_open then
    pass = as_text(pass + 1)
  end
  -- include new_table
  --   brings: BUCKETS_OF_NEW_TABLE
  local EMPTY_TABLE = BUCKETS_OF_NEW_TABLE .. ':0'  -- The numbers of buckets and of shadows.
  local fields = {'shadows', EMPTY_TABLE, 'job_shadows', EMPTY_TABLE, 'pass', pass, 'config', config}
  if is_read_only then
    -- This client takes no locks, so it may go on without shadows if it may not write.
    has_shadows = pcall(write_or_raise, unpack(fields))
  else
    write_guard(unpack(fields))
    has_shadows = true
  end
  if not has_shadows then
    pass, config = old_pass, old_config
  end
end

-- Step 11: answer.

local left_ms = math.max(till - now, 0)
-- The node's clock may have jumped ahead, so the quarantine must also be over by the client's clock. That check is
-- skipped if the client reports that it has waited out this quarantine with its own timer.
if not is_open and waited_till ~= till_text then
  left_ms = math.max(left_ms, client_till - client_now)
end
local is_young = is_open and now < too_new_till
return {'STATE', pass, left_ms, largest_counter, as_flag(is_young), now, config, till_text, cause, shown_run_id,
        table.concat(listed_prefixes, ' '), as_flag(has_shadows), as_flag(is_unstored)}

-- Checks whether this node may grant locks. Shuts (quarantines) a node that may have forgotten
-- locks.
--   KEYS     the guard
--   ARGV     run_id, fingerprint, max_ttl (ms), uptime (s)
--            trust ('1': the client relies on what a durable node keeps over a restart)
--            new ('1': nobody held anything before)
--            wiped ('1': the client saw that the node lost its data while it ran)
--            force ('1': install this fingerprint, unless the two are of other seats of a cluster)
--            durable ('1': the node persists each write; '': as the guard says)
--            seen (the largest counter that the client has seen on this node)
--            clock (the client's Unix time in ms)
--            waited (the end of a quarantine, as this script named it, that has passed by the
--            client's own clock; or '')
--            others (with force: how long leases may last (ms) that only other nodes know of)
--            overlap (how long this server writes after its replicas have left it, in ms; 0 for a
--            seat of a cluster, whose max_ttl includes that time)
--            exact ('1': overlap was just read from the server's configuration)
--            threads (for Redis 8 or later '1' with I/O threads and '0' without; else '')
--            reader ('1': write nothing to a node without a guard)
--            seen_till (`till` when the client last found the node open; or '')
--            elsewhere (this node's Unix time in ms at which another server still answered at this
--            address; or '')
--            older ('1': this server's uptime shows that it was already running then)
--            prefix (the client's key prefix as '=' and hexadecimal digits; '': do not record it)
-- Returns {'STATE', pass, left, hwm, young, now, config, till, cause, server, prefixes, proven}:
--   - pass: the value that a request for a grant must carry; '' while the node is shut
--   - left: the time until the node can be opened (ms)
--   - hwm: the largest counter written on this node
--   - young: '1' while the node is open but has no history yet, else '0'
--   - now: the node's Unix time (ms)
--   - config: the name of the configuration, which extensions must carry
--   - till: the end of the quarantine, for open.lua
--   - cause: why the node was last shut
--   - server: the run_id that INFO shows to scripts; '' if they cannot call INFO
--   - prefixes: the key prefixes in use, in the form of `prefix`, with spaces between them
--   - proven: '1' if the guard has a proof by which init can shorten this quarantine, else '0'
-- Returns {'MISMATCH', fingerprint, ttl} if the node is set up for another configuration, whose
-- leases last at most ttl (ms).
-- A reader gets {'EMPTY'} from a node without a guard, and {'EMPTY', 'forced'} if an operator has ordered
-- a quarantine there. At the node's first use, it gets a state with the cause 'unused' and a pass that
-- grants nothing.
local run_id, fingerprint, max_ttl = ARGV[1], ARGV[2], tonumber(ARGV[3])
local uptime, trust, new = tonumber(ARGV[4]), ARGV[5] == '1', ARGV[6] == '1'
local wiped, force, durable = ARGV[7] == '1', ARGV[8] == '1', ARGV[9]
local seen, clock, waited = tonumber(ARGV[10]), tonumber(ARGV[11]), ARGV[12]
local others = tonumber(ARGV[13])
local overlap, exact, threads = tonumber(ARGV[14]) or 0, ARGV[15] == '1', ARGV[16] or ''
local seen_till, elsewhere, older = tonumber(ARGV[18]) or 0, tonumber(ARGV[19]), ARGV[20] == '1'

local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local now = math.floor(now_us / 1000)

local guard = redis.call('HMGET', KEYS[1], 'run_id', 'fingerprint', 'max_ttl', 'pass', 'till',
                         'young', 'hwm', 'floor', 'config', 'durable', 'copied', 'wall', 'cause',
                         'new', 'checked', 'overlap', 'threads', 'lost', 'prefixes', 'unused',
                         'proof')
local known, installed, old_max_ttl = guard[1], guard[2], tonumber(guard[3]) or 0
local pass, till, young = guard[4] or '', tonumber(guard[5]) or 0, tonumber(guard[6]) or 0
local hwm, floor = tonumber(guard[7]) or 0, tonumber(guard[8]) or 0
-- A guard without the field `durable` counts as durable, for clients that do not write the field.
local config, was_durable, was_copied = guard[9] or '', guard[10] ~= '0', guard[11] == '1'
local wall, cause, mark = tonumber(guard[12]) or 0, guard[13] or '', guard[14] or ''
-- Older clients leave these fields alone. They describe the server `checked`.
local checked, old_overlap, had_threads = guard[15], tonumber(guard[16]), guard[17] == '1'
-- examine.lua writes these fields if the server has had no lock since its start (rule 14).
local unused, proof = guard[20], guard[21]
-- An operator orders a quarantine by replacing the run_id (docs/operations.md, Quarantine).
local is_forced = known == 'quarantine'

-- A master without replicas drops the suffix of run_id:offset after a while, but is the same
-- server.
local function without_dropped_suffix(id)
  return id and string.sub(id, 1, #run_id + 1) == run_id .. ':' and run_id or id
end
known, checked = without_dropped_suffix(known), without_dropped_suffix(checked)
-- The guard keeps the suffix, because clients that connected earlier still send it.
local stored_id = known == run_id and guard[1] or run_id

-- `force` cannot change seats or groups: the keys would be in other slots, so old and new clients
-- would not exclude each other.
local function seats(text)
  return string.match(text, '^schema=%d+ (seats=%d+ groups=%d+) ')
end

if installed and installed ~= fingerprint and
   not (force and seats(installed) == seats(fingerprint)) then
  return {'MISMATCH', installed, old_max_ttl}
end

local info = redis.pcall('INFO')
info = type(info) == 'string' and info or ''
local function info_has(text)
  return string.find(info, text, 1, true)
end
local server = string.match(info, '\nrun_id:(%x+)') or ''

-- Whether the server has evicted keys, or was flushed, since its start. The script checks for
-- itself, because either may have followed the client's check. If scripts may not call INFO, only
-- `wiped` counts.
local evicted = string.find(info, '\nevicted_keys:[1-9]')
local function flushed()
  local statistics = redis.pcall('INFO', 'commandstats')
  return type(statistics) == 'string' and
         (string.find(statistics, 'cmdstat_flush%a+:calls=[1-9]') or
          string.find(statistics, 'cmdstat_swapdb:calls=[1-9]'))
end

-- Returns whether this node never had a lock, according to the user or to a mark by the server's
-- creator.
local function is_first_use()
  return (new or mark == run_id) and not wiped and not evicted and not flushed()
end

local function why_empty()
  if flushed() then
    return evicted and 'flushed or evicted' or 'flushed'
  end
  return evicted and 'evicted' or wiped and 'lost' or 'empty'
end

if ARGV[17] == '1' and not installed then
  if is_forced then
    return {'EMPTY', 'forced'}
  end
  return is_first_use() and {'STATE', 'none', 0, 0, '1', now, '', '0', 'unused', server} or
         {'EMPTY'}
end

-- A proof knows nothing of the locks on another server that has answered at this address.
if elsewhere then
  if proof and proof ~= '' and pass == '' then
    redis.call('HSET', KEYS[1], 'proof', '', 'unused', '')
  end
  unused, proof = nil, nil
end

-- Whether another server may have a copy of the data: a replica follows this one, or did lately.
local is_copied = not (info_has('connected_slaves:0') and info_has('repl_backlog_active:0'))
local promoted = string.find(run_id, ':', 1, true)

-- F4: how long the previous master may still write, if this server has replaced one.
local master_writes, needs_replicas = 0, info_has('min_slaves_good_slaves:')
if old_overlap or promoted or needs_replicas then
  master_writes = math.max(old_overlap or 0, overlap)
end

-- Redis 8 with I/O threads may have lost acknowledged writes. An older client calls such a server
-- durable, and does not note whether it has threads.
if had_threads or (threads ~= '' and checked ~= known) then
  trust = false
end

-- F5: an older client has admitted this server by rules that are too weak for it. Start again.
local waits_too_short = pass == '' and master_writes > 0 and (promoted or cause == 'copy')
if known == run_id and checked ~= run_id and (had_threads or waits_too_short) then
  known, was_copied = cause ~= 'empty' and '', was_copied or cause == 'copy'
end

-- The guard is older than one that the client has seen at this address. A later quarantine would
-- have raised `till`.
local went_back = till < seen_till or till == seen_till and hwm < seen
-- If two servers ran at the same time, the address has moved: it was no restart.
local moved = elsewhere and older
if known == run_id then
  -- One quarantine is enough, however many clients saw the other server.
  moved = elsewhere and (older or pass ~= '' and (tonumber(pass) or 0) < elsewhere * 1000) and
          till < elsewhere + max_ttl
  moved = moved or went_back
end
if known and moved then
  known, uptime, hwm = '', 0, math.max(hwm, seen)
end
trust = trust and not moved and not went_back
-- Another server may have served at this address since this one's restart.
if till < seen_till then
  uptime = 0
end

-- A guard that is present after a flush comes from a restored backup.
local is_copy = known and known ~= run_id and (was_copied or is_forced or flushed())
-- An empty server that is set up for replicas may be a promoted one that has lost its data since.
if not known and needs_replicas then
  is_copy = true
end

-- The longest lease that a quarantine must outlast. While the node is shut, that lease may belong
-- to the previous configuration.
local longest = math.max(max_ttl, old_max_ttl, others)
local lease_ttl = max_ttl
if pass == '' or installed ~= fingerprint or others > 0 then
  lease_ttl = longest
end

local fresh_pass = string.format('%.0f', now_us)
if installed ~= fingerprint then
  config = fresh_pass
end
local was_till = till
-- J3: the time up to which this node may have lost the marks of jobs, if this call finds that out.
local lost
-- The latest time at which another server may have served in this one's place.
local took_over = now

-- Rule 14: init has proved that this server has had no lock since its start.
local started = now - uptime * 1000
local function count_from_start()
  took_over = started
  pass, till, cause = '', started + max_ttl, 'started'
  lost = started + math.max(clock - now, 0)
end

if force and (installed and installed ~= fingerprint or others > 0) then
  -- Leases of the old configuration must expire first, however durable the node is. A new node has
  -- no such leases, but must wait too, because new nodes could form a quorum among themselves.
  pass, till, cause = '', math.max(till, now + longest), 'setup'
elseif not known then
  -- The uptime does not show how long a node has been empty: a durable node may have been flushed
  -- before its last start, or have been given an empty disk.
  if is_first_use() then
    pass, till, young, cause = fresh_pass, now, now + max_ttl, ''
    lost = 0
  elseif unused == run_id and not installed then
    count_from_start()
  else
    pass, till, cause = '', now + max_ttl, why_empty()
    lost = math.max(now, clock)
  end
elseif known ~= run_id then
  -- The uptime does not count for a copy, because it does not show when the locks moved to this
  -- server. Nor does the uptime count if a loaded counter is newer than the server's start, because
  -- then the server's clock has been set.
  if is_copy or hwm > (clock - uptime * 1000) * 1000 then
    uptime = 0
  end
  -- A durable node also keeps its quarantine over a restart. But a copy, or an older state of the
  -- disk, may lack the last locks. And a server whose clock is ahead drops locks as expired while
  -- it loads them.
  local kept = trust and was_durable and not is_copy and hwm >= seen and now <= clock + 1000
  if kept and pass ~= '' then
    pass = fresh_pass
  elseif not kept then
    -- The time is capped, because a guard from another server has times by that server's clock.
    local shut_till = pass == '' and math.min(till, now + longest) or 0
    pass, till = '', math.max(shut_till, now - uptime * 1000 + max_ttl)
    young = math.min(young, now + longest)
    cause = is_copy and 'copy' or moved and 'moved' or 'restart'
    if is_forced then
      cause = 'forced'
    end
    local earlier, of = string.match(guard[18] or '', '^(%d+):(%d+)$')
    lost = math.max(math.max(now, clock) - uptime * 1000, of == guard[5] and tonumber(earlier) or was_till)
  end
elseif pass == '' and (cause == 'empty' or cause == 'started') and is_first_use() then
  -- An earlier client shut the empty node without knowing that this is the node's first use.
  pass, till, young, cause = fresh_pass, now, now + max_ttl, ''
  lost = 0
elseif pass == '' and unused == string.format('%s:%.0f', run_id, till) and started + max_ttl < till then
  -- A health check has begun this quarantine, and init has used its recorded proof.
  count_from_start()
end

-- F2: the last lease of the previous master begins when that master stops writing. Older clients
-- cut a quarantine to the guard's max_ttl, so that field gets the whole time.
if pass == '' and known ~= run_id and master_writes > 0 and (promoted or is_copy) then
  local quarantine = max_ttl + master_writes
  if cause == 'setup' and (installed ~= fingerprint or others > 0) then
    quarantine = longest + master_writes  -- That master grants by the previous configuration.
  end
  till = math.max(till, took_over + quarantine)
  longest, lease_ttl = math.max(longest, quarantine), math.max(lease_ttl, quarantine)
end

-- The node's clock may be set during a quarantine. So the end is also stored by a client's clock,
-- and the later end counts. No quarantine lasts longer than the longest lease.
local was_wall = wall
if pass == '' then
  if till ~= was_till then
    wall = clock + till - now
  end
  till, wall = math.min(till, now + longest), math.min(wall, clock + longest)
end

local is_durable = durable == '1'
if durable == '' then
  is_durable = known == run_id and was_durable
end
if known ~= run_id or installed ~= fingerprint or till ~= was_till or wall ~= was_wall or
   is_durable ~= was_durable or is_copied ~= was_copied or not guard[10] then
  redis.call('HSET', KEYS[1], 'run_id', stored_id, 'fingerprint', fingerprint,
             'max_ttl', string.format('%.0f', lease_ttl), 'pass', pass,
             'till', string.format('%.0f', till), 'young', string.format('%.0f', young),
             'hwm', string.format('%.0f', hwm), 'floor', string.format('%.0f', floor),
             'config', config, 'durable', is_durable and '1' or '0',
             'copied', is_copied and '1' or '0', 'wall', string.format('%.0f', wall),
             'cause', cause, 'new', '')
end

-- J3: a previous master may still give marks during the quarantine. Then only its end is a bound.
local had_master = is_copy or promoted or (master_writes > 0 and (needs_replicas or moved)) or
                   string.sub(KEYS[1], 1, 1) == '{'
if lost == 0 or (lost and not had_master) then
  redis.call('HSET', KEYS[1], 'lost', string.format('%.0f:%.0f', lost, till))
end

-- F4: only the configuration of an open server lowers the overlap. During a quarantine the previous
-- master may still write, and the next server must know for how long.
if overlap > 0 then
  if not exact or pass == '' then
    overlap = math.max(overlap, old_overlap or 0)
  end
  if checked ~= run_id or overlap ~= old_overlap then
    redis.call('HSET', KEYS[1], 'checked', stored_id, 'overlap', string.format('%.0f', overlap),
               'threads', threads)
  end
end

-- Lists the 8 latest key prefixes of the last 25 hours, so that a daily job stays listed.
local prefix, second = ARGV[21] or '', tonumber(time[1])
local prefixes, records, is_recorded = {}, {time[1] .. prefix}, prefix == ''
for at, entry in string.gmatch(guard[19] or '', '(%d+)(=%x*)') do
  local age = math.abs(second - at)
  if age < 90000 and #prefixes < 8 and #entry <= 200 then
    prefixes[#prefixes + 1] = entry
    if entry == prefix then
      is_recorded = age < 600
    elseif #records < 8 then
      records[#records + 1] = at .. entry
    end
  end
end
if not is_recorded then
  -- A server that refuses writes must still be admitted, to release locks. The next call retries.
  redis.pcall('HSET', KEYS[1], 'prefixes', table.concat(records, ' '))
end

local till_text = string.format('%.0f', till)
local left = math.max(till - now, 0)
if pass == '' and waited ~= till_text then
  left = math.max(left, wall - clock)
end
local is_young = pass ~= '' and now < young

-- A recorded proof is valid for the first quarantine alone, which its end identifies.
local this_quarantine = run_id .. ':' .. till_text
if proof == run_id and not installed and cause == 'empty' then
  proof = this_quarantine
  redis.call('HSET', KEYS[1], 'proof', proof)
end
local is_proven = pass == '' and proof == this_quarantine
return {'STATE', pass, left, hwm, is_young and '1' or '0', now, config, till_text, cause, server,
        table.concat(prefixes, ' '), is_proven and '1' or '0'}

-- Reads what would preserve a kept lock if this server crashed (docs/internals/kept.md, K9). It writes nothing.
--
-- KEYS  the guard, whose field `replicas` has the record of watch.lua
--
-- Returns {policy, lacks_file, replicas, expects_replica, has_backlog, replication_id, offset, copied_offset,
--          awaits_file}
--     policy           The maxmemory-policy, or '' if it is hidden or the server has no maxmemory.
--     lacks_file       1 if the server has no append-only file, else 0.
--     replicas         How many replicas it has online, or should have by the record, whichever is more.
--     expects_replica  1 if a replica is synchronizing, has gone missing within the last hour, or is required, else 0.
--     has_backlog      1 if it has lately had a replica or been one, else 0.
--     replication_id   The history of writes that the two offsets refer to.
--     offset           How far the server has written.
--     copied_offset    How far half of `replicas` have acknowledged, or -1 if fewer are online.
--     awaits_file      1 if it lacks the file only because it is still writing the first one, else 0.
-- If INFO hides the replicas, only the policy is returned.

local HOUR_S = 3600

local info = redis.pcall('INFO')
if type(info) ~= 'string' then
  return {''}
end

local function field(name)
  return string.match(info, '\n' .. name .. ':([^\r\n]*)')
end

local function flag(condition)
  return condition and 1 or 0
end

local function command_statistics()
  local statistics = redis.pcall('INFO', 'commandstats')
  return type(statistics) == 'string' and statistics or ''
end

-- After CONFIG SET appendonly yes, nothing is in a file until the first rewrite has ended. A server that has started
-- with an empty file shows the same fields during its first rewrite, so the commands that it has run must decide.
local function is_writing_first_file()
  local is_scheduled = field('aof_rewrite_scheduled') == '1'
  if field('aof_base_size') ~= '0' or not (is_scheduled or field('aof_rewrite_in_progress') == '1') then
    return false
  end
  local is_empty = field('aof_current_size') == '0'  -- A file that is in use has at least the guard.
  if is_empty or not field('aof_rewrites') then
    return is_empty  -- Redis 6 appends nothing until the first file exists.
  end
  local statistics = command_statistics()
  local calls, failed_calls = string.match(statistics, 'cmdstat_bgrewriteaof:calls=(%d+),.-failed_calls=(%d+)')
  local were_all_ordered = calls and calls - failed_calls >= field('aof_rewrites') + flag(is_scheduled)
  return (statistics == '' or string.find(statistics, 'cmdstat_config|%a*set')) and not were_all_ordered
end

-- Redis 8 counts the connections of a slot migration as replicas, and does not list them.
local function is_migrating_slots()
  if not field('mem_cluster_slot_migration_output_buffer') or field('cluster_enabled') ~= '1' then
    return false
  end
  local cluster = redis.pcall('CLUSTER', 'INFO')
  if type(cluster) == 'string' then
    return string.find(cluster, '\ncluster_slot_migration_active_tasks:[1-9]') ~= nil
  end
  -- The ACL need not allow that command. Then any migration since the server's start counts.
  return string.find(command_statistics(), 'cmdstat_cluster|syncslots:', 1, true) ~= nil
end

local offsets = {}  -- Of the replicas that are online.
local synchronizing, backups = 0, 0
for port, state, offset in string.gmatch(info, ',port=(%d+),state=([%w_]+),offset=(%d+),lag=') do
  if port == '0' then
    -- Only a backup with `redis-cli --rdb` never comes online. Some services list a placeholder without a port.
    backups = backups + flag(state ~= 'online')
  elseif state == 'online' then
    offsets[#offsets + 1] = tonumber(offset)
  else
    synchronizing = synchronizing + 1
  end
end

local policy = field('maxmemory') ~= '0' and field('maxmemory_policy') or ''
local replication_id = string.match(info, '\nmaster_replid:(%x+)')
local offset = tonumber(field('master_repl_offset') or '')
local connected = tonumber(field('connected_slaves') or '')
local lists_replicas = connected and (connected <= #offsets + synchronizing + backups or is_migrating_slots())
if not (replication_id and offset and lists_replicas) then
  return {policy}
end

local record = redis.call('HGET', KEYS[1], 'replicas') or ''
local remembered, missed_at = string.match(record, '^' .. replication_id .. ' (%d+) %d+ %d+ (%d+)')
local has_missed_replica = missed_at and math.abs(redis.call('TIME')[1] - missed_at) < HOUR_S
local replicas = math.max(#offsets, tonumber(remembered or 0))
local awaits_file = is_writing_first_file()

table.sort(offsets)
return {
  policy,
  flag(field('aof_enabled') == '0' or awaits_file),
  replicas,
  flag(synchronizing > 0 or has_missed_replica or field('min_slaves_good_slaves')),
  flag(field('repl_backlog_active') == '1'),
  replication_id,
  offset,
  offsets[#offsets + 1 - math.ceil(replicas / 2)] or -1,
  flag(awaits_file),
}

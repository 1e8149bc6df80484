-- Reads what would preserve a kept lock if this server crashed (docs/internals/kept.md, K9). It writes nothing.
--
-- KEYS  the guard, whose field `replicas` has the record of watch.lua
--
-- Returns {policy, lacks_file, replicas, expects_replica, has_backlog, replication_id, offset, copied_offset}
--     policy           The maxmemory-policy, or ''.
--     lacks_file       1 if the server has no append-only file, else 0.
--     replicas         How many replicas it has online, or should have by the record, whichever is more.
--     expects_replica  1 if a replica is synchronizing, has gone missing within the last hour, or is required, else 0.
--     has_backlog      1 if it has lately had a replica or been one, else 0.
--     replication_id   The history of writes that the two offsets refer to.
--     offset           How far the server has written.
--     copied_offset    How far half of `replicas` have acknowledged, or -1 if fewer are online.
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

local policy = field('maxmemory_policy') or ''
local replication_id = string.match(info, '\nmaster_replid:(%x+)')
local offset = tonumber(field('master_repl_offset') or '')
local connected = tonumber(field('connected_slaves') or '')
local lists_replicas = connected and connected <= #offsets + synchronizing + backups
if not (replication_id and offset and lists_replicas) then
  return {policy}
end

local record = redis.call('HGET', KEYS[1], 'replicas') or ''
local remembered, missed_at = string.match(record, '^' .. replication_id .. ' (%d+) %d+ %d+ (%d+)')
local has_missed_replica = missed_at and math.abs(redis.call('TIME')[1] - missed_at) < HOUR_S
local replicas = math.max(#offsets, tonumber(remembered or 0))

table.sort(offsets)
return {
  policy,
  flag(field('aof_enabled') == '0'),
  replicas,
  flag(synchronizing > 0 or has_missed_replica or field('min_slaves_good_slaves')),
  flag(field('repl_backlog_active') == '1'),
  replication_id,
  offset,
  offsets[#offsets + 1 - math.ceil(replicas / 2)] or -1,
}

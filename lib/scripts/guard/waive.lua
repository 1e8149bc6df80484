-- Ends the quarantine of a disposable server: one whose user accepts that a first use, a flush or a restart may give a
-- lock two holders (rule 18). admit.lua explains the fields of the guard, and runs after this script in any case.
--
-- KEYS  the guard
-- ARGV  client_now   the client's time, in Unix ms
--       was_open     '1' if this script answered OPEN just before the call of admit.lua that began the quarantine
--       fingerprint  describes the client's configuration, as for admit.lua
--
-- Returns one of these answers. Only with OPEN may anything have changed.
--   {'OPEN'}                   The guard has no quarantine, or has none any more.
--   {'STAYS'}                  The quarantine has another cause, or may continue one that had.
--   {'EMPTY'}                  There is no guard.
--   {'MISMATCH', fingerprint}  The node is set up for this other configuration.
--   {'HAS_REPLICA'}            The server has a replica, or the guard records one. So it may be one of production.
--   {'WAS_REPLICA'}            Likewise, the server is a replica, or was one.
--   {'UNFIT', why}             The server does not show whether it has or was a replica.

local NO_PASS = ''
local NO_CAUSE = ''

local guard_key = KEYS[1]
local client_now = tonumber(ARGV[1])
local was_open = ARGV[2] == '1'
local fingerprint = ARGV[3]

local info = redis.pcall('INFO')
if type(info) ~= 'string' then
  return {'UNFIT', 'its scripts cannot call INFO'}
end

local function info_text(name)
  return string.match(info, '\n' .. name .. ':(%-?%w+)')
end

local role = info_text('role')
local replicas = info_text('connected_slaves')
local promotion_offset = info_text('second_repl_offset')
if not role or not replicas or not promotion_offset then
  return {'UNFIT', 'its INFO lacks the replication fields'}
end
if replicas ~= '0' then
  return {'HAS_REPLICA'}
end
local has_replicated = (info_text('total_net_repl_input_bytes') or '0') ~= '0'
if role ~= 'master' or promotion_offset ~= '-1' or has_replicated then
  return {'WAS_REPLICA'}
end

-- A client that admit.lua rejects must not open the node for the clients that it accepts.
local stored_fingerprint = redis.call('HGET', guard_key, 'fingerprint')
if stored_fingerprint and stored_fingerprint ~= fingerprint then
  return {'MISMATCH', stored_fingerprint}
end

local admitted_id, pass, cause, till, loss_record, too_new_till, max_ttl_ms, largest_counter, copied =
  unpack(redis.call('HMGET', guard_key, 'run_id', 'pass', 'cause', 'till', 'lost', 'young', 'max_ttl', 'hwm', 'copied'))
if admitted_id == 'quarantine' then
  return {'STAYS'}  -- An operator has ordered a quarantine, which admit.lua will begin.
end
if not pass then
  return {'EMPTY'}
end

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds
local now = math.floor(now_us / 1000)

local function as_text(number)
  return string.format('%.0f', number)
end

-- include write_guard
--   brings: write_guard()

-- admit.lua records when the data was lost only if no other server may have written to it.
local loss_time, quarantine_end = string.match(loss_record or '', '^(%d+):(%d+)$')
loss_time = quarantine_end == till and tonumber(loss_time)

if pass ~= NO_PASS then
  if copied == '1' then
    return {'HAS_REPLICA'}
  end
  -- Ordinary clients have waited after a loss, but jobs are refused for longer.
  if loss_time and loss_time > 0 and info_text('evicted_keys') == '0' then
    write_guard('lost', '0:' .. till, 'waived', as_text(now))
  end
  return {'OPEN'}
end

-- A restart replaces the cause of an unfinished quarantine. But if that was the guard's first, the node has never been
-- open. And if it was a later one that must stay, admit.lua has recorded its end, which is still ahead, as the loss.
local function follows_no_quarantine()
  local has_been_open = (tonumber(too_new_till) or 0) > 0
  return has_been_open and loss_time and loss_time <= math.max(now, client_now)
end

local may_end = cause == 'empty' or cause == 'started' or cause == 'lost' or cause == 'flushed'
if cause == 'restart' then
  may_end = was_open or follows_no_quarantine()
elseif cause == 'flushed or evicted' then
  may_end = info_text('maxmemory_policy') == 'volatile'  -- These policies never evict the guard, which has no TTL.
elseif cause == 'copy' then
  may_end = was_open  -- The server was restarted, and then another of its databases was flushed.
end
if not may_end then
  return {'STAYS'}
end

-- Fencing tokens are times in µs, so the lost ones are below the present time, unless another client's clock is ahead.
-- This client's clock may be wrong by years, which would use up the range of the counters, so it has a limit.
local DAY_US = 86400 * 1000000
local client_now_us = math.min(client_now * 1000, now_us + DAY_US)
local fence_floor = math.max(tonumber(largest_counter) or 0, now_us, client_now_us)

write_guard('pass', as_text(now_us),
            'cause', NO_CAUSE,
            'till', as_text(now),
            'wall', as_text(client_now),
            'young', as_text(now + (tonumber(max_ttl_ms) or 0)),
            'hwm', as_text(fence_floor),
            'floor', as_text(fence_floor),
            'lost', '0:' .. as_text(now),  -- No run of a job counts as lost.
            'waived', as_text(now))        -- For `holdfast doctor`.
return {'OPEN'}

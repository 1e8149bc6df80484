-- Checks that this server has had no lock since its start, so that its quarantine may count from there (rule 14).
-- Each client leaves a trace in the script cache, which a script cannot read. So the caller runs this script, reads
-- the cache, and runs this script again (nodes/unused_proof.h). admit.lua explains the fields of the guard.
--
-- KEYS  the guard
--       keys in three slots, which make a sharded service refuse the call
-- ARGV  action       'stamp'   The first call: writes a stamp into the guard, for the second call to find.
--                    'record'  The second call: keeps the proof in the guard, but shortens nothing.
--                    'use'     The second call: lets admit.lua count the quarantine from the server's start.
--       given_stamp  what the first call has answered, or ''
--
-- Returns one of these answers:
--   {'STAMPED', stamp}  The server is unused, unless its script cache shows a client.
--   {'PROVEN'}          The server is unused. The first call gets this if a proof is already recorded.
--   {'DOUBT', why}      The server may have been used. Nothing has changed.

local guard_key = KEYS[1]
local action, given_stamp = ARGV[1], ARGV[2]

local admitted_id, pass, cause, till, declared_new_id, stamp, proof =
  unpack(redis.call('HMGET', guard_key, 'run_id', 'pass', 'cause', 'till', 'new', 'stamp', 'proof'))

if admitted_id == 'quarantine' or cause == 'forced' then
  return {'DOUBT', 'an operator has put it into quarantine'}
end
if cause == 'started' then
  return {'DOUBT', 'it started recently'}
end

-- admit.lua ties a recorded proof to the first quarantine, as "run_id:till". The proof holds until that quarantine
-- ends, because no lock is granted before.
if admitted_id then
  local is_in_proven_quarantine = pass == '' and proof == admitted_id .. ':' .. (till or '')
  if not is_in_proven_quarantine then
    return {'DOUBT', 'a client has already set it up'}
  end
end

local info = redis.call('INFO')
local statistics = redis.call('INFO', 'commandstats')

-- Returns the first word or whole number of a field of INFO, or ''.
local function info_text(name)
  return string.match(info, '\n' .. name .. ':(%-?%w+)') or ''
end

local function info_number(name)
  return tonumber(info_text(name)) or 0
end

-- Returns whether the server has run a command since its start. A subcommand is written as "config|set".
local function has_run(command)
  return string.find(statistics, '\ncmdstat_' .. command .. ':calls=[1-9]') ~= nil
end

local run_id = info_text('run_id')
if admitted_id and admitted_id ~= run_id then
  return {'DOUBT', 'it was restarted with its data'}
end
if declared_new_id == run_id then
  return {'DOUBT', 'it is marked as new, and needs no proof'}
end
local is_proven = proof == run_id or admitted_id == run_id  -- An admitted server gets here only with a proof.
local is_stamped = string.match(stamp or '', '^%w+') == run_id

-- Each of the next four functions returns why the server may have been used, or nil.

local function doubt_about_commands(...)
  for _, command in ipairs({...}) do
    if has_run(command) then
      local words = string.gsub(command, '|', ' ')
      return 'it has run ' .. string.upper(words)
    end
  end
end

local function doubt_about_server()
  if info_number('redis_version') < 7 then
    return 'it is older than Redis 7'
  end
  if info_text('role') ~= 'master' or info_text('second_repl_offset') ~= '-1' then
    return 'it is or was a replica'
  end
  if info_text('cluster_enabled') ~= '0' then
    return 'it may belong to a cluster'
  end
  if info_text('pubsub_channels') ~= '0' then
    local _, sentinel_count = unpack(redis.call('PUBSUB', 'NUMSUB', '__sentinel__:hello'))
    if sentinel_count > 0 then
      return 'Sentinels watch it'
    end
  end
  -- This script has just run INFO, so honest statistics show it.
  if not has_run('info') or run_id == '' then
    return 'it hides its command statistics or its run_id'
  end
  return doubt_about_commands('config|resetstat', 'replicaof', 'slaveof', 'failover')
end

-- Data that was loaded may be a backup of a server on which locks are held. Data that is gone may have included a
-- guard, or an operator's order to wait.
local function doubt_about_data()
  if info_number('rdb_last_load_keys_loaded') + info_number('rdb_last_load_keys_expired') > 0 then
    return 'it loaded data at its start'
  end
  -- Keys from an append-only file are not counted, so any content may have been loaded. The stamp is written to that
  -- file, so only the call before it can tell.
  if not is_stamped and info_number('aof_current_size') > 0 then
    return 'it may have loaded data from its append-only file'
  end
  if info_number('evicted_keys') > 0 then
    return 'it has evicted keys'
  end
  return doubt_about_commands('flushall', 'flushdb', 'swapdb', 'restore')
end

-- An emptied script cache no longer shows the clients that were here.
local function doubt_about_script_cache()
  -- Valkey also empties it when lua-enable-insecure-api changes, or when its Lua module is unloaded.
  local is_valkey = info_text('valkey_version') ~= ''
  if is_valkey and has_run('script|load') then
    return doubt_about_commands('script|flush', 'config|set', 'module|unload')
  end
  return doubt_about_commands('script|flush')
end

local doubt = doubt_about_server() or doubt_about_data()
if not doubt and not is_proven then
  doubt = doubt_about_script_cache()
end
if doubt then
  return {'DOUBT', doubt}
end

-- The first call.
if action == 'stamp' then
  if is_proven then
    return {'PROVEN'}
  end
  -- Concurrent callers share a stamp, so that they do not spoil each other's proof.
  if not is_stamped then
    stamp = run_id .. ':' .. table.concat(redis.call('TIME'), '.')
    redis.call('HSET', guard_key, 'stamp', stamp)
  end
  return {'STAMPED', stamp}
end

-- The second call. The stamp shows that no guard was completed and lost since the caller read the script cache.
local has_given_stamp = is_stamped and stamp == given_stamp
if not is_proven and not has_given_stamp then
  return {'DOUBT', 'it lost data while it was examined'}
end
if action == 'use' then
  local proven_for = run_id
  if admitted_id then
    proven_for = proof  -- Names the quarantine that has already begun.
  end
  redis.call('HSET', guard_key, 'unused', proven_for)
elseif not is_proven then
  redis.call('HSET', guard_key, 'proof', run_id)
end
return {'PROVEN'}

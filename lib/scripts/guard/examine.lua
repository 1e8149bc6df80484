-- Proves that this server has had no lock since its start. Its quarantine, the wait for forgotten locks to expire, may
-- then count from that start (rule 14).
--
-- Each client that can take locks loads a marker script, so the script cache shows whether such a client has been here.
-- Only the caller can read that cache, so the proof takes three steps:
--   1. This script checks the server, and stores a unique text, the stamp.
--   2. The caller checks that the script cache has no marker script.
--   3. This script checks that the stamp is still there, so that no data was lost during step 2.
--
-- KEYS  the guard, the node's metadata hash (admit.lua)
--       unused keys in three different hash slots, so that the call fails on a service that spreads keys over shards
-- ARGV  action       'stamp'   The first call: writes the stamp.
--                    'record'  The second call: saves the proof in the guard, but does not shorten the quarantine.
--                    'use'     The second call: lets admit.lua count the quarantine from the server's start.
--       given_stamp  what the first call has answered, or ''
--
-- Returns one of these answers:
--   {'STAMPED', stamp}  Step 1 has passed. The caller must go on with step 2.
--   {'PROVEN'}          The server has had no lock. The first call gets this if a proof is already saved.
--   {'DOUBT', why}      The server may have had locks. Nothing has changed.

local guard_key = KEYS[1]
local action, given_stamp = ARGV[1], ARGV[2]

local admitted_id, pass, cause, till, declared_new_id, stamp, saved_proof =
  unpack(redis.call('HMGET', guard_key, 'run_id', 'pass', 'cause', 'till', 'new', 'stamp', 'proof'))

if admitted_id == 'quarantine' or cause == 'forced' then
  return {'DOUBT', 'an operator has put it into quarantine'}
end
if cause == 'started' then
  return {'DOUBT', 'it started recently'}
end

-- A server that a client has set up may have had locks. The exception is a server that was proven free of locks, and
-- has been in one quarantine ever since. Its saved proof then reads "run_id:end of that quarantine".
if admitted_id then
  local is_in_proven_quarantine = pass == '' and saved_proof == admitted_id .. ':' .. (till or '')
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
if run_id == '' then
  return {'DOUBT', 'it shows no run_id'}
end
if admitted_id and admitted_id ~= run_id then
  return {'DOUBT', 'it was restarted with its data'}
end
if declared_new_id == run_id then
  return {'DOUBT', 'it is marked as new, and needs no proof'}
end
-- Whether an earlier call has proven that the server has had no lock. If admit.lua has set the server up, the checks
-- above have already required such a proof.
local is_proven = saved_proof == run_id or admitted_id == run_id
-- Whether a call with the action 'stamp' has written its text, "run_id:time", since the server's start.
local has_stamp = string.match(stamp or '', '^%w+') == run_id

-- Each of the next four functions returns a reason why the server may have had locks, or nil.

-- Returns "it has run COMMAND" for the first of these commands that the server has run, or nil.
local function find_suspect_command(...)
  for _, command in ipairs({...}) do
    if has_run(command) then
      local words = string.gsub(command, '|', ' ')
      return 'it has run ' .. string.upper(words)
    end
  end
end

-- Returns why the server may have had locks, judging by its role and by how far INFO can be trusted, or nil. For
-- example, another server may have granted locks in its place.
local function why_server_is_suspect()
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
  -- This script has just run INFO, so statistics that lack it are incomplete.
  if not has_run('info') then
    return 'it hides its command statistics'
  end
  return find_suspect_command('config|resetstat', 'replicaof', 'slaveof', 'failover')
end

-- Returns why the server may have had locks if it has loaded or lost data, and otherwise nil. Loaded data may be a
-- backup of a server on which locks are held. Lost data may have included the node's metadata, or an operator's order
-- to stay in quarantine.
local function why_data_is_suspect()
  if info_number('rdb_last_load_keys_loaded') + info_number('rdb_last_load_keys_expired') > 0 then
    return 'it loaded data at its start'
  end
  -- INFO does not count keys from an append-only file, so any content of that file may have been loaded. This script's
  -- own write of the field `stamp` also goes into the file, so the check works only before that write.
  if not has_stamp and info_number('aof_current_size') > 0 then
    return 'it may have loaded data from its append-only file'
  end
  if info_number('evicted_keys') > 0 then
    return 'it has evicted keys'
  end
  return find_suspect_command('flushall', 'flushdb', 'swapdb', 'restore')
end

-- Each client that can take locks leaves a marker script in the script cache. If that cache may have been emptied, the
-- server may have had locks unnoticed. Returns the reason in that case, and otherwise nil.
local function why_script_cache_is_suspect()
  -- Valkey also empties the cache when lua-enable-insecure-api changes, or when its Lua module is unloaded.
  local is_valkey = info_text('valkey_version') ~= ''
  if is_valkey and has_run('script|load') then
    return find_suspect_command('script|flush', 'config|set', 'module|unload')
  end
  return find_suspect_command('script|flush')
end

local doubt = why_server_is_suspect() or why_data_is_suspect()
if not doubt and not is_proven then
  doubt = why_script_cache_is_suspect()
end
if doubt then
  return {'DOUBT', doubt}
end

-- include write_guard
--   brings: write_guard()

-- The first call stores a unique text, the stamp. The caller then checks the script cache for traces of other clients,
-- and calls again. If the stamp is still there, the server has lost no data in between.
if action == 'stamp' then
  if is_proven then
    return {'PROVEN'}
  end
  -- Keep the stamp, the unique text that a concurrent caller may have stored: its second call fails if the text
  -- differs.
  if not has_stamp then
    stamp = run_id .. ':' .. table.concat(redis.call('TIME'), '.')
    write_guard('stamp', stamp)
  end
  return {'STAMPED', stamp}
end

-- This is the caller's second call. If the stamp, the unique text that its first call stored, is gone, the server has
-- lost data in between. A client may then have set the server up unnoticed.
local has_given_stamp = has_stamp and stamp == given_stamp
if not is_proven and not has_given_stamp then
  return {'DOUBT', 'it lost data while it was examined'}
end
if action == 'use' then
  local proof_to_apply = run_id
  if admitted_id then
    proof_to_apply = saved_proof  -- "run_id:quarantine_end", which admit.lua accepts only in that quarantine.
  end
  write_guard('unused', proof_to_apply)
elseif not is_proven then
  write_guard('proof', run_id)
end
return {'PROVEN'}

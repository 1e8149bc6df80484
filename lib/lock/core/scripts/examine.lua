-- Proves that this server has had no lock since its start, so that its quarantine may count from the start (rule 14).
-- Each client that can take locks leaves a marker in the script cache, which a script cannot read. So the caller runs
-- this script, reads the cache itself, and runs this script again. The first call writes a stamp, a unique text, into
-- the guard hash. If the second call still finds it, no data was lost in between. admit.lua explains the other fields.
--
-- KEYS  the guard
--       keys in three slots, which make a sharded service refuse the call
-- ARGV  action       'stamp'   The first call: writes the stamp.
--                    'record'  The second call: saves the proof in the guard, but does not shorten the quarantine.
--                    'use'     The second call: lets admit.lua count the quarantine from the server's start.
--       given_stamp  what the first call has answered, or ''
--
-- Returns one of these answers:
--   {'STAMPED', stamp}  The server has had no lock, unless its script cache shows a client.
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

-- A saved proof that the server has had no lock is valid until its first quarantine ends, because no lock is granted
-- before that. admit.lua appends that quarantine's end to the proof, which then reads "run_id:till".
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

-- Each doubt_about_*() function returns a reason why the server may have had locks, or nil.

-- Returns a reason for doubt if the server has run one of these commands.
local function doubt_about_commands(...)
  for _, command in ipairs({...}) do
    if has_run(command) then
      local words = string.gsub(command, '|', ' ')
      return 'it has run ' .. string.upper(words)
    end
  end
end

-- Returns a reason for doubt if another server may have served in this one's place, or if INFO cannot be relied on.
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
  -- This script has just run INFO, so statistics that lack it are incomplete.
  if not has_run('info') or run_id == '' then
    return 'it hides its command statistics or its run_id'
  end
  return doubt_about_commands('config|resetstat', 'replicaof', 'slaveof', 'failover')
end

-- Returns a reason for doubt if the server has loaded or lost data. Loaded data may be a backup of a server on which
-- locks are held. Lost data may have included the guard hash, or an operator's order to stay in quarantine.
local function doubt_about_data()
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
  return doubt_about_commands('flushall', 'flushdb', 'swapdb', 'restore')
end

-- Returns a reason for doubt if the script cache may have been emptied, since it then lacks earlier clients' markers.
local function doubt_about_script_cache()
  -- Valkey also empties the cache when lua-enable-insecure-api changes, or when its Lua module is unloaded.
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

-- Write a unique text, the stamp. The caller then reads the script cache, and calls again to check the stamp.
if action == 'stamp' then
  if is_proven then
    return {'PROVEN'}
  end
  -- An existing stamp is kept, because a concurrent caller may have received it, and would fail without it.
  if not has_stamp then
    stamp = run_id .. ':' .. table.concat(redis.call('TIME'), '.')
    redis.call('HSET', guard_key, 'stamp', stamp)
  end
  return {'STAMPED', stamp}
end

-- The caller has now read the script cache. If the stamp that it received before is gone, the guard was lost meanwhile,
-- and a client may have set the server up unnoticed.
local has_given_stamp = has_stamp and stamp == given_stamp
if not is_proven and not has_given_stamp then
  return {'DOUBT', 'it lost data while it was examined'}
end
if action == 'use' then
  local proof_to_apply = run_id
  if admitted_id then
    proof_to_apply = saved_proof  -- "run_id:till", which also identifies the quarantine that has already begun.
  end
  redis.call('HSET', guard_key, 'unused', proof_to_apply)
elseif not is_proven then
  redis.call('HSET', guard_key, 'proof', run_id)
end
return {'PROVEN'}

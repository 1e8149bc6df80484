-- Checks that this server has had no lock since its start (rule 14). A script cannot read the script
-- cache, so the caller does that between two calls (nodes/unused_proof.h).
--   KEYS  the guard; then keys in three slots, which make a sharded service refuse the call
--   ARGV  action: 'stamp' for the first call. For the second, 'record' keeps the proof in the guard, and
--           'use' lets admit.lua count the quarantine from the server's start.
--         stamp: what the first call has answered, or ''
-- Returns one of these answers:
--   - {'STAMPED', stamp}: the server is unused, unless its script cache shows a client.
--   - {'PROVEN'}: the server is unused.
--   - {'DOUBT', why}: the server may have been used.
local guard_key = KEYS[1]
local action, given_stamp = ARGV[1], ARGV[2]

local admitted_as, pass, cause, till, marked_as_new, stamp, proof =
  unpack(redis.call('HMGET', guard_key, 'run_id', 'pass', 'cause', 'till', 'new', 'stamp', 'proof'))

if admitted_as == 'quarantine' or cause == 'forced' then
  return {'DOUBT', 'an operator has put it into quarantine'}
end
if cause == 'started' then
  return {'DOUBT', 'it started recently'}
end
-- admit.lua ties a recorded proof to the first quarantine. It holds until that ends, because no lock is
-- granted before.
local proven_quarantine = admitted_as and pass == '' and admitted_as .. ':' .. (till or '')
if admitted_as and not (proof and proof == proven_quarantine) then
  return {'DOUBT', 'a client has already set it up'}
end

local info = redis.call('INFO')
local statistics = redis.call('INFO', 'commandstats')

local function field(name)
  return string.match(info, '\n' .. name .. ':(%-?%w+)') or ''
end

local function number(name)
  return tonumber(field(name)) or 0
end

-- Returns a doubt if the server has run one of these commands since its start.
local function has_run(...)
  for _, command in ipairs({...}) do
    if string.find(statistics, '\ncmdstat_' .. command .. ':calls=[1-9]') then
      local words = string.gsub(command, '|', ' ')
      return 'it has run ' .. string.upper(words)
    end
  end
end

local run_id = field('run_id')
local is_proven = proof == run_id or admitted_as == run_id
local is_stamped = string.match(stamp or '', '^%w+') == run_id
if admitted_as and admitted_as ~= run_id then
  return {'DOUBT', 'it was restarted with its data'}
end
if marked_as_new == run_id then
  return {'DOUBT', 'it is marked as new, and needs no proof'}
end

local function doubt_about_server()
  if number('redis_version') < 7 then
    return 'it is older than Redis 7'
  end
  if field('role') ~= 'master' or field('second_repl_offset') ~= '-1' then
    return 'it is or was a replica'
  end
  if field('cluster_enabled') ~= '0' then
    return 'it may belong to a cluster'
  end
  if field('pubsub_channels') ~= '0' and redis.call('PUBSUB', 'NUMSUB', '__sentinel__:hello')[2] > 0 then
    return 'Sentinels watch it'
  end
  if not has_run('info') or run_id == '' then
    return 'it hides its command statistics or its run_id'
  end
  return has_run('config|resetstat', 'replicaof', 'slaveof', 'failover')
end

-- Data that was loaded may be a backup of a server on which locks are held. Data that is gone may have
-- included a guard, or an operator's order to wait.
local function doubt_about_data()
  if number('rdb_last_load_keys_loaded') + number('rdb_last_load_keys_expired') > 0 then
    return 'it loaded data at its start'
  end
  -- Keys from an append-only file are not counted, so any content may have been loaded. The stamp is
  -- written to that file, so only the call before it can tell.
  if not is_stamped and number('aof_current_size') > 0 then
    return 'it may have loaded data from its append-only file'
  end
  if number('evicted_keys') > 0 then
    return 'it has evicted keys'
  end
  return has_run('flushall', 'flushdb', 'swapdb', 'restore')
end

-- An emptied script cache no longer shows the clients that were here.
local function doubt_about_script_cache()
  -- Valkey empties it when lua-enable-insecure-api changes, or when its Lua module is unloaded.
  local is_valkey = field('valkey_version') ~= ''
  if is_valkey and has_run('script|load') then
    return has_run('script|flush', 'config|set', 'module|unload')
  end
  return has_run('script|flush')
end

local doubt = doubt_about_server() or doubt_about_data()
if not doubt and not is_proven then
  doubt = doubt_about_script_cache()
end
if doubt then
  return {'DOUBT', doubt}
end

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

-- The stamp shows that no guard was completed and lost since the caller read the script cache.
if not is_proven and not (is_stamped and stamp == given_stamp) then
  return {'DOUBT', 'it lost data while it was examined'}
end
if action == 'use' then
  redis.call('HSET', guard_key, 'unused', proven_quarantine or run_id)
elseif not is_proven then
  redis.call('HSET', guard_key, 'proof', run_id)
end
return {'PROVEN'}

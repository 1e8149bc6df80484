-- Runs a script so that eviction cannot take a key from it (E3, E4).
--
-- Takes:   guard_key, run_script(), STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, LOCK_TABLE, JOB_TABLE, open_table(),
--          find_shadow(), format_shadow(), replace_shadow(), save_table(), read_clock_ms()
-- Defines: NONCE_LENGTH, PTTL_NO_KEY, run_protected(), sweep(), look_up_keys(), update_shadows()

-- include look_up_keys
--   brings: NONCE_LENGTH, PTTL_NO_KEY, is_marked(), look_up_keys()
-- include update_shadows
--   brings: update_shadows()

local function restore(key, lost)
  -- DEL comes first: a server whose memory is full allows it, and then allows the script's further writes.
  redis.call('DEL', key)
  if lost.text then
    redis.call('SET', key, lost.text, 'PX', lost.left_ms)
    return
  end
  -- This call only tests the ACL permission for PEXPIRE. A refusal after HSET would leave a key without TTL.
  redis.call('PEXPIRE', key, lost.left_ms)
  redis.call('HSET', key, unpack(lost.hash))
  redis.call('PEXPIRE', key, lost.left_ms)
end

-- Returns an error if the ACL would keep update_shadows() from recording what the script does, such as a grant that it
-- has already published. Servers before Redis 7.0 cannot be asked.
local function permission_error(key)
  local may_run = redis.acl_check_cmd
  if not may_run then
    return nil
  end
  local may_read = may_run('PTTL', key) and may_run('GET', key) and may_run('TIME')
  if not (may_read and may_run('HSET', guard_key, 'field', '')) then
    return {err = 'ERR ACL failure in script: locks need the ACL permissions +pttl, +get, +time and +hset'}
  end
  return nil
end

-- Sweeps a part of this table, unless the optional swept_second is the present one. Errors are ignored.
local function sweep(table_name, swept_second)
  pcall(function()
    local now_ms = read_clock_ms()
    if swept_second ~= math.floor(now_ms / 1000) then
      -- include sweep
      --   brings: sweep_table()
      sweep_table(table_name, now_ms)
    end
  end)
end

-- Restores the evicted ones among `keys`, runs the script, and updates their shadows. Returns the script's answer.
-- look_up_keys() explains `keys`, and update_shadows() its optional member `are_shared`.
local function run_protected(keys)
  local lookups = look_up_keys(keys)
  if #lookups == 0 then
    return run_script(redis)
  end
  local acl_error = permission_error(lookups[1].key)
  if acl_error then
    return acl_error
  end
  local paged_lookups = {}
  for _, lookup in ipairs(lookups) do
    if lookup.lost then
      restore(lookup.key, lookup.lost)
    end
    if lookup.has_pages then
      paged_lookups[#paged_lookups + 1] = lookup
    end
  end
  local server = redis
  if #paged_lookups > 0 then
    -- include watch_holders
    --   brings: watch_holders()
    server = watch_holders(paged_lookups)
  end

  -- Redis replaces pcall() with a version that turns the server's errors into text. xpcall() keeps them.
  local has_succeeded, result = xpcall(function() return run_script(server) end, function(failure) return failure end)
  local now_ms
  if has_succeeded then
    now_ms = update_shadows(lookups, keys.are_shared)
  else
    pcall(update_shadows, lookups)
  end
  -- The sweep comes last, because it would let the script write on a full server.
  local shadows = lookups[#lookups].shadow_table  -- That of jobs, if the script uses both.
  local is_swept = now_ms and shadows.swept_second == math.floor(now_ms / 1000)
  if not is_swept then
    sweep(shadows.name, shadows.swept_second)
  end
  if not has_succeeded then
    error(result, 0)
  end
  return result
end

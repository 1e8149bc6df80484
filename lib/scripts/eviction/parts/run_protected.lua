-- Runs a script so that eviction cannot take a key from it (E3, E4).
--
-- Takes:   guard_key, run_script(), STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, LOCK_TABLE, JOB_TABLE, open_table(),
--          parse_shadow(), load_buckets(), format_shadow(), replace_shadow(), save_table(), read_clock_ms()
-- Defines: run_protected(), look_up_keys(), update_shadows()

-- include look_up_keys
--   brings: NONCE_LENGTH, NONCE_MARK, look_up_keys()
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

-- Restores the evicted ones among `keys`, runs the script, and updates their shadows. Returns the script's answer.
-- look_up_keys() explains `keys`.
local function run_protected(keys)
  local lookups = look_up_keys(keys)
  if #lookups == 0 then
    return run_script(redis)
  end
  local acl_error = permission_error(lookups[1].key)
  if acl_error then
    return acl_error
  end
  for _, lookup in ipairs(lookups) do
    if lookup.lost then
      restore(lookup.key, lookup.lost)
    end
  end

  -- Redis replaces pcall() with a version that turns the server's errors into text. xpcall() keeps them.
  local has_succeeded, result = xpcall(function() return run_script(redis) end, function(failure) return failure end)
  if not has_succeeded then
    pcall(update_shadows, lookups)
    error(result, 0)
  end
  update_shadows(lookups)
  return result
end

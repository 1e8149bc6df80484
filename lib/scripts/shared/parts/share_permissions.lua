-- Takes:   lock_key
-- Defines: permission_error()

-- Returns an error if the user lacks an ACL permission that readers and permits need, and otherwise nil. Such a user
-- could leave a change half done, or add a holder that it cannot remove. Servers before Redis 7.0 cannot be asked.
local function permission_error()
  local may_run = redis.acl_check_cmd
  if not may_run then
    return nil
  end
  if not (may_run('HDEL', lock_key, 'holders') and may_run('HGETALL', lock_key)) then
    return {err = 'ERR ACL failure in script: shared locks and permits need the rights +hdel and +hgetall'}
  end
  if not (may_run('HSET', lock_key, 'holders', '') and may_run('PEXPIRE', lock_key, '1')) then
    return {err = 'ERR ACL failure in script: locks need the ACL permissions +hset and +pexpire'}
  end
  return nil
end

-- Replaces the owner's name in the locks of a lease, of any mode. It never creates or shortens a lock.
--
-- KEYS  the guard
--       the locks
-- ARGV  nonce
--       owner  free text, which refused callers see
--
-- Returns one of the answers below.

local SET = 'OK'         -- The lease has all its locks, and they name the owner.
local ABSENT = 'ABSENT'  -- The lease lacks one of the locks.

local nonce, owner = unpack(ARGV)

-- include read_any_type
--   brings: read_any_type()

-- Changes the value "nonce:fence:owner" of an exclusive lock. Returns whether the lock is ours.
local function set_in_string(lock_key, value)
  local before_owner = string.match(value, '^' .. nonce .. ':%d+:')
  if not before_owner then
    return false
  end
  local left_ms = redis.call('PTTL', lock_key) + 1  -- PTTL rounds down.
  redis.call('SET', lock_key, before_owner .. owner, 'PX', math.max(left_ms, 1))
  return true
end

-- Changes the field "fence:expiry_ms:slot:owner" of a reader or permit (parts/holders.lua). Returns whether it exists.
local function set_in_hash(lock_key)
  local holder = read_any_type('HGET', lock_key, nonce)
  local before_owner = type(holder) == 'string' and string.match(holder, '^%d+:%d+:%-?%d+:')
  if not before_owner then
    return false
  end
  redis.call('HSET', lock_key, nonce, before_owner .. owner)
  return true
end

for _, lock_key in ipairs({unpack(KEYS, 2)}) do
  local value = read_any_type('GET', lock_key)
  local is_ours
  if type(value) == 'string' then
    is_ours = set_in_string(lock_key, value)
  else
    is_ours = set_in_hash(lock_key)
  end
  if not is_ours then
    return ABSENT
  end
end
return SET

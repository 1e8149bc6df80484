-- Reads what the server knows of the readers and permits of the lock at `lock_key`.
--
-- Takes:   NONCE_LENGTH, PTTL_NO_KEY, now_ms, hash_tag, lock_key, lock_name, lock_cache, read_any_type()
-- Defines: get_holders(), is_held_by_other_kind(), read_permit_limit(), writer_block_ms(), expires_in_ms()

-- include holders
--   brings: read_holders()

-- Returns the lock's readers or permits, which may be none. Returns nil while the lock is held exclusively.
local function get_holders()
  if not lock_cache.holders then
    lock_cache.holders = read_holders(lock_key)
  end
  return lock_cache.holders
end

-- Returns whether a reader finds the lock held by permits, or a permit finds it held by readers. The two kinds exclude
-- each other (S1). `limit` is the newcomer's number of permits, or 0 for a reader.
local function is_held_by_other_kind(holders, limit)
  local are_readers, is_reader = holders.limit == 0, limit == 0
  return holders.count > 0 and are_readers ~= is_reader
end

-- Returns the lock's number of permits, or nil if this server does not know it. The number is stored when a holder
-- extends or releases (parts/store_limit.lua). Until then, the number that the present holders asked for counts (S6).
local function read_permit_limit()
  if not lock_cache.limit_record then
    lock_cache.limit_record = redis.call('GET', hash_tag .. 'holdfast:limit:' .. lock_name) or ''
  end
  local holders = get_holders()
  local stored_limit = string.match(lock_cache.limit_record, '^(%d+):')
  if stored_limit then
    return tonumber(stored_limit)
  end
  if holders and holders.count > 0 and holders.limit > 0 then
    return holders.limit
  end
  return nil
end

-- A writer that polls can block new readers and permits. Returns the ms left of that block, or a negative number (S3).
local function writer_block_ms()
  return redis.call('PTTL', hash_tag .. 'holdfast:wanted:' .. lock_name)
end

-- Returns the time until the lock expires, or PTTL_NO_KEY if it is free. If its holders have been read and are permits,
-- returns the time until the first of them expires.
local function expires_in_ms()
  local holders = lock_cache.holders
  if holders and holders.limit > 0 and holders.count > 0 then
    return math.max(holders.first_expiry_ms - now_ms, 0)
  end
  return redis.call('PTTL', lock_key)
end

-- A server stores the number of permits of a lock as "limit:since_ms", in holdfast:limit:<name>. since_ms is a time at
-- which a quorum had this limit. The later record wins, so a server learns of a resize that it has missed (S6).
--
-- Takes:   now_ms, hash_tag, lock_name, lock_cache, deadline_ms, get_holders(), read_permit_limit()
-- Defines: write_permit_limit(), store_limit_if_newer()

local function write_permit_limit(limit, since_ms)
  local WEEK_MS = '604800000'  -- How long the record is kept after the last use of a permit.
  -- include format_ms
  --   brings: format_ms()
  local record = string.format('%d:', limit) .. format_ms(since_ms)
  if record ~= lock_cache.written_limit_record then  -- The leases of a call often report the same.
    redis.call('SET', hash_tag .. 'holdfast:limit:' .. lock_name, record, 'PX', WEEK_MS)
    lock_cache.limit_record, lock_cache.written_limit_record = record, record
  end
end

-- Stores the semaphore's limit as a holder reports it, unless the server has stored a different limit that is newer.
-- `lease.time` dates the holder's limit: a quorum confirmed it then, in Unix ms. It is 0 if that was long ago.
local function store_limit_if_newer(lease)
  read_permit_limit()  -- Fills the cache.
  local stored_limit, stored_since_ms = string.match(lock_cache.limit_record, '^(%d+):(%d+)$')

  -- `lease.time` must not be too late, but comes from the holder's estimate of this server's clock, which may be ahead.
  -- The deadline comes from the same estimate, so the time until the deadline is subtracted as a bound on that error.
  local until_deadline_ms = math.max(deadline_ms - now_ms, 0)
  local since_ms = math.max(lease.time - until_deadline_ms, 0)

  local limit = lease.limit
  if limit <= 0 then
    -- A client that took the permit over by its release token does not know the number of permits.
    limit = get_holders().limit
  end

  local is_later = not stored_limit or since_ms > tonumber(stored_since_ms)
  if tonumber(stored_limit) == limit then
    write_permit_limit(limit, math.max(stored_since_ms, since_ms))
  elseif limit > 0 and is_later then
    write_permit_limit(limit, since_ms)
  end
end

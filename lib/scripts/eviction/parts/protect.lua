-- Runs a script so that eviction cannot take a key from it (E3, E4). This part restores the evicted ones among some
-- keys, calls `run` with the table `redis` or a replacement, and updates the keys' shadows. `result` is what `run` has
-- returned. The including function must return it at once, because this part returns early if there is nothing to do.
-- If `run` is nil, it only updates the shadows. `keys` has these members:
--   locks, limits    lists of keys. `limits` is optional.
--   job_keys         a list in place of these two, because it has another table of shadows
--   fields           optionally, the locks' buckets as the client has sent them (parts/given_buckets.lua)
--   are_exclusive    whether the script changes nothing but exclusive locks of its caller
--   keeps_values     whether it changes only their TTLs. It then finds their values in KEYS.lock_values, if known.
--   is_close_enough  optionally a function of (shadow, value, expiry_ms): whether a shadow that differs may stay (E12)
-- given_hashes is the argument that the client sends with those fields, or false.
--
-- Redis pays for each table and function in each call. So the usual steps stand here without a function of their own,
-- and the rare ones are included where they are needed.
--
-- Takes:   guard_key, keys, run, given_hashes, HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: result

-- include clock
--   brings: read_clock_ms()
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, JOB_BUCKET_FORMAT, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, open_table(),
--           parse_shadow()
-- include shadow_table
--   brings: put_shadow(), save_table()
-- include new_table
--   brings: BUCKETS_OF_NEW_TABLE

local names, lock_count, table_name, field_format = keys.job_keys, 0, JOB_TABLE, JOB_BUCKET_FORMAT
if not names then
  names, lock_count, table_name, field_format = keys.locks, #keys.locks, LOCK_TABLE, LOCK_BUCKET_FORMAT
end
if keys.limits then
  names = {unpack(names)}
  for i, limit_key in ipairs(keys.limits) do
    names[lock_count + i] = limit_key
  end
end

-- Step 1: read the buckets. Most tables never grow, so the first read is usually of the right fields.
local fields = keys.fields
if not fields then
  fields = {}
  for i = 1, #names do
    fields[i] = bucket_field(names[i], field_format, BUCKETS_OF_NEW_TABLE)
  end
end
local shadows = #names > 0 and open_table(table_name, fields)
if not shadows then
  return run and run(redis)
end
if shadows.bucket_count ~= BUCKETS_OF_NEW_TABLE then
  for i = 1, #names do
    local hash_end = #guard_key + i * HASH_DIGITS
    local hash = given_hashes and string.sub(given_hashes, hash_end - HASH_DIGITS + 1, hash_end)
    fields[i] = bucket_field(names[i], field_format, shadows.bucket_count, hash)
  end
  shadows = open_table(table_name, fields)
end

-- Step 2: each key that has a shadow must exist. Those that MGET does not show get a closer look.
local are_exclusive = keys.are_exclusive
local old_values, lookups, lookup_by_position
for i = 1, #names do
  local bucket = shadows.buckets[fields[i]]
  if run and bucket ~= '' and string.find(bucket, ':' .. names[i], 1, true) then
    old_values = old_values or (are_exclusive and redis.call('MGET', unpack(names)))
    if not (old_values and old_values[i]) then
      local kind = i <= lock_count and 'lock' or keys.limits and 'limit' or 'job'
      lookups, lookup_by_position = lookups or {}, lookup_by_position or {}
      lookups[#lookups + 1] = {key = names[i], kind = kind, shadow_table = shadows, field = fields[i]}
      lookup_by_position[i] = lookups[#lookups]
    end
  end
end
-- The ACL must allow step 4, because the script may publish a grant. A caller that changes only its own locks undoes
-- or repeats its request after an error. Servers before Redis 7.0 cannot be asked.
local may_run = run and not are_exclusive and redis.acl_check_cmd
if may_run then
  local may_read = may_run('PTTL', names[1]) and may_run('GET', names[1]) and may_run('TIME')
  if not (may_read and may_run('HSET', guard_key, 'field', '')) then
    return {err = 'ERR ACL failure in script: locks need the ACL permissions +pttl, +get, +time and +hset'}
  end
end
local server = redis
if lookups then
  -- include restore_keys
  --   brings: restore_keys()
  restore_keys(lookups)
  if not are_exclusive then
    -- include watch_holders
    --   brings: watch_holders()
    server = watch_holders(lookups)
  end
end

-- Step 3: run the script. Redis replaces pcall() with a version that turns errors into text. xpcall() keeps them.
local known_values = keys.keeps_values and not lookups and old_values
KEYS.lock_values = known_values  -- luacheck: ignore 122
local has_succeeded, result = true, nil
if run then
  has_succeeded, result = xpcall(function() return run(server) end, function(failure) return failure end)
end

-- Step 4: make each shadow match its key. After a failed read, the other keys still get theirs: one of them may have
-- been granted to a waiter.
local values = known_values or redis.pcall('MGET', unpack(names))
local ttls = {false, false}
for i = 1, #names do
  ttls[i] = values[i] and redis.pcall('PTTL', names[i])
end
local now_ms = read_clock_ms()  -- The clock is read after the TTLs, so that their sums are not too early.
local read_error
for i = 1, #names do
  local key, value, left_ms, is_lock = names[i], values[i], ttls[i], i <= lock_count
  local lookup = lookup_by_position and lookup_by_position[i]
  local is_absent = value == false and (are_exclusive or not is_lock)
  if type(left_ms) == 'number' and not keys.is_close_enough then
    -- include nonce_mark
    --   brings: MARKED_LOCK_PATTERN
    local needs_shadow = left_ms >= 0 and (not is_lock or string.find(value, MARKED_LOCK_PATTERN))
    put_shadow(shadows, fields[i], key, now_ms, needs_shadow and STRING_SHADOW or nil, value, now_ms + left_ms)
  elseif is_absent then
    -- The key may be a hash of readers or permits, which such a script leaves as it is.
    local may_be_hash = is_lock and lookup and not (lookup.lost and lookup.lost.text)
    if not may_be_hash then
      put_shadow(shadows, fields[i], key, now_ms)
    end
  else
    -- include update_shadow
    --   brings: update_shadow()
    lookup = lookup or {key = key, shadow_table = shadows, field = fields[i]}
    local FEW_LOCKS = 8  -- Writing all pages of more locks would stall the server.
    local is_updated, failure = xpcall(
      function() update_shadow(lookup, is_lock, value, lock_count <= FEW_LOCKS, keys.is_close_enough) end,
      function(failure) return failure end)
    local is_unused_limit = keys.limits and not is_lock and not lookup.is_read
    read_error = read_error or (not is_updated and not is_unused_limit and failure)
  end
end
save_table(shadows)

-- The sweep comes last, because it would let the script write on a full server.
if run and shadows.swept_second ~= (now_ms - now_ms % 1000) / 1000 then
  -- include sweep
  --   brings: sweep_table()
  pcall(sweep_table, table_name, now_ms)
end
if not has_succeeded or read_error then
  error(has_succeeded and read_error or result, 0)
end

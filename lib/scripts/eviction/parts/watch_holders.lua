-- Finds out which holders a script changes, so that the others need not be read (E14).
--
-- Defines: watch_holders()

-- Returns a replacement for the table `redis`. For each lookup of a lock with pages, it notes the fields that the
-- script writes to the lock's hash in the set lookup.written_fields. That member is nil if other fields may differ from
-- the pages, too.
local function watch_holders(lookups)
  local lookup_by_key = {}
  for _, lookup in ipairs(lookups) do
    -- The summary differs if a script without a wrapper has added or removed a holder.
    if lookup.has_pages and redis.pcall('HGET', lookup.key, 'holders') == lookup.shadow.value then
      lookup.written_fields = {}
      lookup_by_key[lookup.key] = lookup
    end
  end
  if not next(lookup_by_key) then
    return redis
  end

  -- A command that changes holders has their lock as its first key, and at most one nonce, as its first field.
  local function watching(call_server)
    return function(command, ...)
      local key, field = ...
      local lookup = lookup_by_key[key]
      if lookup and (command == 'HSET' or command == 'HDEL') then
        lookup.written_fields[field] = true
      elseif lookup and command == 'DEL' then
        lookup.written_fields = nil
        lookup_by_key[key] = nil
      end
      return call_server(command, ...)
    end
  end
  return setmetatable({call = watching(redis.call), pcall = watching(redis.pcall)}, {__index = redis})
end

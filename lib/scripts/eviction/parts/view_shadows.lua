-- Lets a script that only reads see evicted keys, without writing to the server (E11).
--
-- Defines: redis_with_evicted_keys()

local WRONG_TYPE = {err = 'WRONGTYPE Operation against a key holding the wrong kind of value'}

-- Returns the server's reply to a read of a key with the content `lost` (parts/look_up_keys.lua). It knows the commands
-- of parts/read_key.lua.
local function reply_for_lost_key(lost, command, ...)
  if command == 'PTTL' then
    return lost.left_ms
  elseif command == 'TYPE' then
    return {ok = lost.hash and 'hash' or 'string'}
  elseif command == 'GET' then
    return lost.text or WRONG_TYPE
  elseif command == 'GETRANGE' then
    local first_index, last_index = ...
    return lost.text and string.sub(lost.text, first_index + 1, last_index + 1) or WRONG_TYPE
  elseif command == 'HGETALL' then
    return lost.hash or WRONG_TYPE
  end
  assert(command == 'HGET', 'a script that only reads has used an unknown command')
  local field = ...
  for i = 1, #lost.hash, 2 do
    if lost.hash[i] == field then
      return lost.hash[i + 1]
    end
  end
  return false
end

-- Returns a replacement for the table `redis`, in which the evicted keys among these lookups exist.
local function redis_with_evicted_keys(lookups)
  local lost_by_key = {}
  for _, lookup in ipairs(lookups) do
    lost_by_key[lookup.key] = lookup.lost
  end
  if not next(lost_by_key) then
    return redis
  end

  local function with_evicted_keys(call_server)
    return function(command, ...)
      local key = ...
      local lost = key and lost_by_key[key]
      if lost then
        return reply_for_lost_key(lost, command, select(2, ...))
      end
      return call_server(command, ...)
    end
  end
  return {call = with_evicted_keys(redis.call), pcall = with_evicted_keys(redis.pcall)}
end

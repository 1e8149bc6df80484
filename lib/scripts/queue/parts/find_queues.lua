-- Finds out which locks of a call have a queue. Usually none has, which one command shows.
-- KEYS must begin with the guard, followed by pairs of a lock and its fencing counter.
--
-- Takes:   guard_key
-- Defines: find_queues()

-- Returns nil if none of the `count` locks has a queue. Otherwise returns ZRANGE's reply by the position of each lock
-- that has one: a list with the queue's first entry, or an error if the ACL forbids reading it.
-- `has_queue_keys` says that KEYS ends with the queue of each lock. Without these keys, the function looks for queues
-- only if somebody has waited recently, and uses EXISTS only with `may_try_exists`.
local function find_queues(count, has_queue_keys, may_try_exists)
  local unfound_count = has_queue_keys and redis.pcall('EXISTS', unpack(KEYS, 2 * count + 2))
  if unfound_count == 0 then
    return nil
  end
  if not has_queue_keys and not redis.pcall('GET', guard_key .. ':waits') then
    return nil
  end

  local tag_length = #guard_key - #'holdfast:guard'  -- On a cluster, all keys begin with a hash tag.
  local prefix = string.sub(guard_key, 1, tag_length) .. 'holdfast:wait:'
  local queue_keys = {}
  for position = 1, count do
    queue_keys[position] = prefix .. string.sub(KEYS[2 * position], tag_length + 1)
  end

  if may_try_exists then
    unfound_count = redis.pcall('EXISTS', unpack(queue_keys))
  end
  if type(unfound_count) ~= 'number' then  -- The ACL need not allow EXISTS.
    unfound_count = count
  end
  local queues
  for position = 1, count do
    if unfound_count == 0 then
      break
    end
    local reply = redis.pcall('ZRANGE', queue_keys[position], '0', '0')
    if next(reply) then
      queues = queues or {}
      queues[position] = reply
    end
    if reply[1] then
      unfound_count = unfound_count - 1
    end
  end
  return queues
end

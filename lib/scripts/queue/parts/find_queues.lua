-- Finds out which locks of a call have a queue. Usually none has, which one command shows.
-- KEYS must begin with the guard, followed by pairs of a lock and its fencing counter.
--
-- Takes:   guard_key
-- Defines: find_queues()

-- Returns nil if none of the `count` locks has a queue. Otherwise returns ZRANGE's reply by the position of each lock
-- that has one: a list with the queue's first entry, or an error if the ACL forbids reading it.
-- `has_queue_keys` says that KEYS ends with the queue of each lock.
local function find_queues(count, has_queue_keys, may_use_exists)
  if has_queue_keys then
    if redis.pcall('EXISTS', unpack(KEYS, 2 * count + 2)) == 0 then
      return nil
    end
  elseif not redis.pcall('GET', guard_key .. ':waits') then  -- It exists for 10 minutes after anybody has waited.
    return nil
  end

  local tag_length = #guard_key - #'holdfast:guard'  -- On a cluster, all keys begin with a hash tag.
  local prefix = string.sub(guard_key, 1, tag_length) .. 'holdfast:wait:'
  local queue_keys = {}
  for position = 1, count do
    queue_keys[position] = prefix .. string.sub(KEYS[2 * position], tag_length + 1)
  end

  local unfound_count = may_use_exists and redis.pcall('EXISTS', unpack(queue_keys))
  if type(unfound_count) ~= 'number' then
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

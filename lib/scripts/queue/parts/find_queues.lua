-- Finds out which locks of a call have a queue. Usually none has, which one command shows.
-- KEYS must begin with the guard, followed by pairs of a lock and its fencing counter.
--
-- Takes:   guard_key
-- Defines: find_queues()

-- Returns nil if none of the first `count` locks has a queue. Otherwise returns ZRANGE's reply by the position of
-- each lock that has one: a list with the queue's first entry, or an error if the ACL forbids reading it.
local function find_queues(count)
  local KEYS, sub = KEYS, string.sub  -- Locals are faster than globals.
  local tag_length = #guard_key - #'holdfast:guard'  -- On a cluster, all keys begin with a hash tag.
  local prefix = sub(guard_key, 1, tag_length) .. 'holdfast:wait:'
  local queue_keys = {}
  for position = 1, count do
    local lock_name = KEYS[2 * position]
    if tag_length > 0 then
      lock_name = sub(lock_name, tag_length + 1)
    end
    queue_keys[position] = prefix .. lock_name
  end

  local unfound_count = redis.pcall('EXISTS', unpack(queue_keys))
  if unfound_count == 0 then
    return nil
  elseif type(unfound_count) ~= 'number' then
    unfound_count = count  -- The ACL need not allow EXISTS.
  end
  local queues
  for position = 1, count do
    local reply = redis.pcall('ZRANGE', queue_keys[position], '0', '0')
    if next(reply) then
      queues = queues or {}
      queues[position] = reply
    end
    if reply[1] then
      unfound_count = unfound_count - 1
    end
    if unfound_count == 0 then
      break
    end
  end
  return queues
end

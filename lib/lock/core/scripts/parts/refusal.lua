-- Queues and answers a caller that does not get the lock at once. Needs the part hand_over.
local function enqueue(place, ticket, client, owner)
  redis.call('SET', tag .. 'holdfast:client:' .. client, owner, 'PX', '5000')
  redis.call('ZADD', queue, ticket, place)
  redis.call('PEXPIRE', queue, '600000')
  redis.call('SET', KEYS[1] .. ':waits', '1', 'PX', '600000')
end

-- Returns {'BUSY', pttl, owner, c, i, position, length of the queue}, as acquire does. Without a place, position and
-- length are 0. If readers or permits hold the lock, their number and their limit follow.
local function busy(i, place)
  local answer = {'BUSY', redis.call('PTTL', lock), '', 0, i, 0, 0}
  local all = known.holders
  local held = not all and redis.pcall('GET', lock)
  if type(held) == 'string' then
    local by, digits, name = string.match(held, '^(%x+):(%d+):(.*)$')
    if by and #by == 32 and tonumber(digits) < 2 ^ 53 then
      answer[3], answer[4] = string.sub(name, 1, 256), tonumber(digits)
    end
  elseif held then
    local summary = redis.pcall('HGET', lock, 'holders')
    local count, limit = string.match(type(summary) == 'string' and summary or '', '^(%d+):(%d+):')
    answer[8], answer[9] = tonumber(count), tonumber(limit)
  elseif all then
    answer[8], answer[9] = all.count, all.limit
  end

  local way = 0
  if answer[2] == -2 then
    -- The lock is free, and left to others for a while.
    local left = way_left(first_place())
    answer[2], way = math.max(left, 1), math.min(left, 1)
  end
  local rank = place and redis.call('ZRANK', queue, place)
  if rank then
    local last = redis.call('ZRANGE', queue, '-1', '-1')[1]
    answer[6] = rank + 1 - way
    answer[7] = (last == place and rank or redis.call('ZRANK', queue, last)) + 1 - way
  end
  return answer
end

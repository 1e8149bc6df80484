-- The queue of a lock is a sorted set of places by ticket. A place is <nonce>:<client>:<ttl>:<pass>, followed by
-- /<limit>/<slot> for a reader or a permit. It counts while the node is open under the same pass. While
-- way:<until>:<ms>:<counter>:<times> is in the queue, the lock is left to clients that know no queues.
-- holdfast:client:<client> has the owner's name for as long as that client is there.
-- include grant

-- Returns the place and its ticket; nil if the queue is empty, or if the user has no right to queues.
-- With `before`, only a smaller ticket counts.
local function first_place(before)
  local first = redis.pcall('ZRANGE', queue, '0', '0', 'WITHSCORES')
  return first[1] and (not before or first[2] + 0 < before) and first[1] or nil, first[2]
end

-- Q4: returns whether the place was in the queue. Raises an error if it may still be there, so that the client repeats
-- its request.
local function leave_queue(place)
  local removed = redis.pcall('ZREM', queue, place)
  if type(removed) == 'table' and redis.pcall('ZRANK', queue, place) and redis.pcall('PTTL', queue) ~= -2 then
    removed = redis.call('ZREM', queue, place)
  end
  return removed == 1
end

-- The queue may have been empty, and has no expiry then.
local function put(ticket, member)
  redis.call('ZADD', queue, ticket, member)
  keep_queue(0)
end

-- Leaves the free lock to clients that know no queues for so many ms. A waiter has to ask when the way ends.
local function open_way(ms, times)
  put(0, string.format('way:%.0f:%d:%.0f:%d', now_ms + ms, ms, read_counter(0), times))
  tell_first('way', 'behind')
end

-- Returns the time in ms for which the lock is still left to others, given the first member of its queue.
-- As long as some of them come, they get more of it: they keep each other out, too.
local function way_left(first)
  local until_ms, ms, c, times = string.match(first or '', '^way:(%d+):(%d+):(%d+):(%d+)$')
  if not until_ms then
    return 0
  end
  if tonumber(until_ms) > now_ms then
    return tonumber(until_ms) - now_ms
  end
  redis.call('ZREM', queue, first)
  if tonumber(c) == read_counter(0) or tonumber(times) >= 5 then
    return 0
  end
  open_way(tonumber(ms), times + 1)
  return tonumber(ms)
end

-- R6: ends the pause of a refused repair. If other holders still need it, they ask for it again.
local function resume_hand_overs()
  local first = first_place()
  if first and string.find(first, '^way:%d+:0:0:5$') then
    redis.pcall('ZREM', queue, first)
  end
end

-- Serves the first place of the queue. Returns whether the next place may be served, too. If the place is
-- `mine`, also returns the counter of its grant.
local function serve(first, ticket, hint, retention, mine)
  local nonce, client, ttl, shown, limit, slot = string.match(first, '^(%x+):(%x+):(%d+):([^/]*)/?(%d*)/?(%-?%d*)$')
  local owner = nonce and shown == guard[1] and redis.call('GET', tag .. 'holdfast:client:' .. client) or false
  local there = owner and (first == mine or listens(client))
  if there == nil then
    return false
  end
  limit = there and tonumber(limit)
  if limit and limit > 0 and (read_limit() or limit) ~= limit then
    tell(client, nonce, 'out')
    there = false
  end
  if not there then
    redis.call('ZREM', queue, first)
    return true
  end

  local room = limit and room_for(limit, tonumber(slot))
  if not room and (limit or redis.call('PTTL', lock) ~= -2) then
    return false
  end
  -- Before the lock is set: a server whose memory is full lets a script write on after its first write.
  redis.call('ZREM', queue, first)
  if room then
    local digits = join(nonce, owner, ttl, hint, retention, limit, room)
    if tell(client, nonce, grant_text(digits, room)) then
      return limit == 0 or holders().count < limit
    end
    holders().remove(nonce, holders().find(nonce))
  else
    local digits = take(nonce, owner, ttl, hint, retention)
    if digits and (first == mine or tell(client, nonce, digits)) then
      return false, first == mine and digits or nil
    end
    if digits then
      redis.call('DEL', lock)
    end
  end
  put(ticket, first)
  return false
end

-- Returns the time in ms until the lock expires, or its first permit; -2 if the lock is free.
local function expires_in()
  local all = known.holders
  return all and all.limit > 0 and all.count > 0 and math.max(all.soonest - now_ms, 0) or redis.call('PTTL', lock)
end

-- Gives the lock to the first callers in its queue, as far as it has room, and tells their clients. The node must
-- be open. `mine` is the place of a caller that wants the lock alone, and hears of it by the reply: returns the
-- counter if that caller has the lock now. With `before`, only smaller tickets are served.
local function hand_over(hint, retention, mine, before)
  for _ = 1, 1000 do
    local first, ticket = first_place(before)
    if not first or way_left(first) > 0 then
      return nil
    end
    local more, digits = serve(first, ticket, hint, retention, mine)
    if not more then
      announce_expiry(expires_in())
      return digits
    end
  end
  -- The server has other work, too. The next caller asks again, which goes on with the queue.
  local nonce, client = string.match(first_place() or '', '^(%x+):(%x+):')
  if client then
    tell(client, nonce, 'out')
  end
end

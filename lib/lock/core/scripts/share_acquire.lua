-- Takes locks as a reader, all of them or none; or takes a permit; or takes a place in the queue.
-- The time of a lease is its ticket, or 0 if the caller polls. For its slot, see room_for(). In place of its fence, an
-- attempt in a queue has the place of the caller's previous attempt, as in wait ('0': none).
-- Answers a reader {'OK', c, ...}, and a permit {'SLOT', '<c>,<its slot>,<further free slots>'}. Answers
-- {'LIMIT', n} if the node knows another number of permits. BUSY, SHUT and LATE are as in wait.
-- Keys and arguments: parts/share_call.lua.
-- include node
-- include refusal

-- When permits are scarce, most calls only take a place in the queue. This fast path saves such
-- calls a third of their time.
do
  local _, deadline, pass, _, _, owner, _, nonce, _, limit, _, place, ticket, previous = unpack(ARGV, 1, 14)
  local may_queue = place ~= '' and limit ~= '0' and pass ~= '' and pass == guard[1] and now_ms <= deadline + 0
  local found = may_queue and redis.pcall('HMGET', lock, 'holders', nonce, string.sub(previous, 1, 32)) or {}
  local others = not (found[2] or found[3]) and found[1]
  local soonest = others and string.match(others, '^' .. limit .. ':' .. limit .. ':(%d+)')
  local left = soonest and soonest - now_ms or -1
  if left >= 0 and string.match(redis.call('GET', tag .. 'holdfast:limit:' .. name) or limit, '^%d+') == limit then
    enqueue(nonce .. place, ticket, string.match(place, '%x+'), owner, left)
    if previous ~= '0' then
      redis.call('ZREM', queue, previous)
    end
    local answer = busy(1, left, nil, nonce .. place)
    answer[8], answer[9] = limit + 0, limit + 0
    return answer
  end
end
-- include share_call

-- S3: returns whether an earlier caller waits for the lock. Polling callers may go first while the
-- queue gives way.
local function is_behind(lease)
  local mine = lease.time ~= '0' and tonumber(lease.time) or math.huge
  local first = first_place(mine)
  if first then
    hand_over(lease.hint, retention, nil, mine)
    first = first_place(mine)
  end
  return first and (lease.time ~= '0' or way_left(first) == 0)
end

-- Ends the previous attempt. If that one was granted a slot, this one prefers the slot, as on the other nodes.
local function replace(lease, previous)
  drop_place(previous)
  local all, nonce = holders(), string.sub(previous, 1, 32)
  local old = all and all.find(nonce)
  if old then
    all.remove(nonce, old)
    lease.slot = lease.slot > 0 and old.slot > 0 and old.slot <= lease.limit and old.slot or lease.slot
  end
end

local function refuse(lease, i)
  local all, left = known.holders, lease.limit > 0 and expires_in() or redis.call('PTTL', lock)
  local wanted = all and wanted_for() or -1
  left = left == -2 and math.max(way_left(first_place()), 1) or left
  left = wanted >= 0 and wanted or left
  if lease.place then
    enqueue(lease.place, lease.time, string.match(lease.place, ':(%x+):'), owner, left)
  elseif lease.time == '0' and next(redis.pcall('ZRANGE', queue, '0', '0')) then
    -- include note_poller
    note_poller(counter, 10000)
  end
  local answer = busy(i, left, redis.pcall('GET', lock), lease.place)
  if all then
    answer[8], answer[9] = all.count, all.limit
  end
  return answer
end

local function acquire(lease)
  if now_ms > deadline then
    return {'LATE', now_ms}
  end
  if not open then
    return {'SHUT'}
  end
  local room
  for i = 1, names do
    turn_to(lease.locks + i)
    if ARGV[lease.fences + i] ~= '0' then
      replace(lease, ARGV[lease.fences + i])
    end
    local limit = lease.limit > 0 and read_limit()
    if limit and limit ~= lease.limit then
      return {'LIMIT', limit}
    end
    -- is_behind() serves earlier callers, which may use up the room.
    room = room_for(lease.limit, lease.slot) and not is_behind(lease) and room_for(lease.limit, lease.slot)
    -- A proxy may repeat a request. The nonce is not granted twice.
    if known.holders and known.holders.find(lease.nonce) then
      return busy(i, ttl)
    end
    if not room then
      return refuse(lease, i)
    end
  end

  local answer = {'OK'}
  for i = 1, names do
    turn_to(lease.locks + i)
    if lease.place then
      redis.call('ZREM', queue, lease.place)
    end
    local digits = join(lease.nonce, owner, ttl, lease.hint, retention, lease.limit, room)
    announce_expiry(ttl)
    if lease.limit > 0 then
      return {'SLOT', grant_text(digits, room)}
    end
    answer[i + 1] = tonumber(digits)
  end
  return answer
end

return lacks_rights() or each_lease(acquire)

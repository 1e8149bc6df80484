-- Takes locks as a reader, all of them or none; or takes a permit; or takes a place in the queue.
-- The time of a lease is its ticket, or 0 if it has none. For its slot, see room_for().
-- Answers a reader {'OK', c, ...}, and a permit {'SLOT', '<c>,<its slot>,<further free slots>'}. Answers
-- {'LIMIT', n} if the node knows another number of permits. BUSY, SHUT and LATE are as in wait.
-- include share_call
-- include refusal

-- S3: whether a caller that came earlier waits for the lock. Callers that poll may use the way that is left to them.
local function is_behind(lease)
  local mine = lease.time ~= '0' and tonumber(lease.time) or math.huge
  local first, ticket = first_place()
  if first and tonumber(ticket) < mine then
    hand_over(lease.hint, retention, nil, mine)
    first, ticket = first_place()
  end
  return first and tonumber(ticket) < mine and (lease.place or way_left(first) == 0)
end

local function refuse(lease, i)
  if lease.place then
    enqueue(lease.place, lease.time, string.match(lease.place, ':(%x+):'), owner)
  end
  local answer, all = busy(i, lease.place), known.holders
  if all and lease.limit > 0 and all.limit > 0 and all.count > 0 then
    answer[2] = all.soonest - now_ms
  elseif all and (lease.limit == 0 or all.count == 0) then
    local wanted = redis.call('PTTL', key_for('holdfast:wanted:'))
    answer[2] = wanted >= 0 and wanted or answer[2]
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
    local limit = lease.limit > 0 and read_limit()
    if limit and limit ~= lease.limit then
      return {'LIMIT', limit}
    end
    room = room_for(lease.limit, lease.slot) and not is_behind(lease) and room_for(lease.limit, lease.slot)
    -- A proxy may repeat a request. The nonce is not granted twice.
    if known.holders and known.holders.find(lease.nonce) then
      return busy(i)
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
    if lease.limit > 0 then
      return {'SLOT', digits .. ',' .. table.concat(room, ',')}
    end
    answer[i + 1] = tonumber(digits)
  end
  return answer
end

return lacks_rights() or each_lease(acquire)

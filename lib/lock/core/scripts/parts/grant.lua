-- Grants a lock: to one holder alone, to a reader, or as a permit.
-- include holders

local hwm = tonumber(guard[2]) or 0

-- An absent counter, or rubbish in its place, stands at `absent` or the high-water mark.
local function read_counter(absent)
  local text = redis.pcall('GET', counter)
  local c = type(text) == 'string' and string.match(text, '^%d+$') and text + 0
  return c and c < 2 ^ 53 and c or absent or hwm
end

local function write_counter(digits, retention)
  redis.call('SET', counter, digits, 'PX', retention)
  local c = digits + 0
  if c > hwm then
    redis.call('HSET', KEYS[1], 'hwm', digits)
    hwm = c
  end
end

-- Returns the counter of the next grant as text, or nil at the end of its range. With hint '0' fencing is off.
local function next_counter(hint)
  if hint == '0' then
    return hint
  end
  local c, told = math.max(read_counter(), tonumber(guard[3]) or 0) + 1, hint + 0
  -- A client's clock may be wrong by years.
  if told >= c and told <= now_us + 86400 * 1000000 then
    return hint
  end
  return c < 2 ^ 53 and string.format('%.0f', c) or nil
end

-- Sets the free lock. Returns the new counter as text, or nil if the lock is not free. If the server refuses to
-- write, returns nil and its error.
local function take(nonce, owner, ttl, hint, retention)
  local digits = next_counter(hint)
  local set = digits and redis.pcall('SET', lock, nonce .. ':' .. digits .. ':' .. owner, 'NX', 'PX', ttl)
  if not set or not set.ok then
    return nil, set
  end
  known.holders = nil
  if hint ~= '0' then
    write_counter(digits, retention)
  end
  return digits
end

-- nil while the lock is held exclusively.
local function holders()
  known.holders = known.holders or read_holders(lock)
  return known.holders
end

-- S6: returns the number of permits that this node knows, or nil. Until a holder has confirmed the number, the
-- node only knows it from the attempts that it has granted.
local function read_limit()
  known.limit = known.limit or redis.call('GET', tag .. 'holdfast:limit:' .. name) or ''
  local all = holders()
  return tonumber(string.match(known.limit, '^(%d+):')) or all and all.count > 0 and all.limit > 0 and all.limit or nil
end

-- S3: returns for how many ms a writer keeps new holders out, or a negative number.
local function wanted_for()
  return redis.call('PTTL', tag .. 'holdfast:wanted:' .. name)
end

-- Returns the free slots for a further holder, which is to get the first one. Returns nil if the holder must wait.
-- `limit` is 0 for a reader. `slot` is where the search begins; if it is negative, no other slot will do.
local function room_for(limit, slot)
  local all = holders()
  if not all or all.count > 0 and (all.limit == 0) ~= (limit == 0) or wanted_for() >= 0 then
    return nil
  end
  if limit == 0 then
    return {0}
  end
  local free = all.count < limit and all.free_slots(limit, math.abs(slot)) or {}
  return free[1] and (slot > 0 or free[1] == -slot) and free or nil
end

-- Adds a holder where room_for() has found `room`. Returns the new counter as text.
local function join(nonce, owner, ttl, hint, retention, limit, room)
  local digits = assert(next_counter(hint), 'a fencing counter has reached the end of its range')
  if hint ~= '0' then
    write_counter(digits, retention)
  end
  holders().limit = limit
  holders().put(nonce, {c = digits, expiry = now_ms + ttl, slot = room[1], owner = owner})
  return digits
end

local function grant_text(digits, room)
  return string.format('%s' .. string.rep(',%d', #room), digits, unpack(room))
end

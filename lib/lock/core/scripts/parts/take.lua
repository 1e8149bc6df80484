-- Sets `lock`, the i-th of its attempt, if it is free. `stored` is the value of its counter.
-- Returns the new counter as a number and as text. Returns the number alone if the nonce has the lock already.
-- Otherwise returns nil, nil and the refusal.
local function take(lock, i, nonce, hint, stored)
  local c, digits = 0, '0'
  if fenced then
    -- Rubbish in a counter must not cost the lock. The high-water mark keeps the counter from going back.
    local newest = stored and string.find(stored, '^%d+$') and stored + 0
    if not newest or newest >= 2 ^ 53 then
      newest = hwm
    end
    c, digits = hint + 0, hint
    -- A client's clock may be wrong by years; one such hint would use up the counters' range.
    if c <= newest or c <= floor or c > now_us + 86400 * 1000000 then
      c = math.max(newest, floor) + 1
      digits = string.format('%.0f', c)
    end
  end
  local set = c < 2 ^ 53 and redis.pcall('SET', lock, nonce .. ':' .. digits .. ':' .. owner, 'NX', 'PX', ttl)
  if set and set.ok then
    return c, digits
  end

  -- If the lock is held, that says more than the error of a server that may not write.
  local held = redis.pcall('GET', lock)
  local unknown = set and type(held) == 'table' and not string.find(held.err, 'WRONGTYPE', 1, true)
  if not held or unknown then
    return nil, nil, set or {err = 'ERR a fencing counter has reached the end of its range'}
  end
  local holder, fence, name = string.match(type(held) == 'string' and held or '', '^(%x+):(%d+):(.*)$')
  if not holder or #holder ~= 32 or fence + 0 >= 2 ^ 53 then
    holder, fence, name = nil, 0, ''
  end
  if holder == nonce then
    return fence + 0
  end
  local pttl = redis.pcall('PTTL', lock)
  local busy = {'BUSY', type(pttl) == 'number' and pttl or -1, string.sub(name, 1, 256), fence + 0, i}
  local summary = type(held) ~= 'string' and redis.pcall('HGET', lock, 'holders')
  if type(summary) == 'string' then
    local count, limit = string.match(summary, '^(%d+):(%d+):')
    busy[6], busy[7], busy[8], busy[9] = 0, 0, tonumber(count), tonumber(limit)
  end
  return nil, nil, busy
end

local function write_counter(counter, c, digits)
  if fenced then
    redis.call('SET', counter, digits, 'PX', retention)
    if c > hwm then
      hwm, hwm_digits = c, digits
    end
  end
end

-- Calls `attempt(a, nonce, hint)` for each attempt that has no answer yet, and returns the script's answer.
local function answer_each(attempt)
  for a = #answers + 1, attempts do
    answers[a] = attempt(a, ARGV[a > 1 and 2 * a + 4 or 1], ARGV[a > 1 and 2 * a + 5 or 5])
  end
  if hwm_digits then
    redis.call('HSET', KEYS[1], 'hwm', hwm_digits)
  end
  return attempts > 1 and answers or answers[1]
end

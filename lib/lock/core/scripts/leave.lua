-- Releases locks, or an attempt to take them, and its places in queues. Hands the locks over.
--   KEYS     the guard, then for each lock: the lock, its counter; then holdfast:guard:waits, and the queues
--   ARGV     nonce, retention of the counters (ms), pass ('': hands nothing over), hint, the place without its
--            nonce (without a place, only :<client>), the way; then for each lock its fence (0: none)
-- The way is '0' for a plain hand-over, 'keep' to give up only the places, or <ms>:<period>:<waited>. With that, the
-- lock may be left to polling clients for <ms>. <period> is the start of the present period in µs. <waited> is 1 if
-- the holder is known to have wanted the lock before then. A further :if-polled asks for evidence of such clients.
-- Answers as release does with tombstones. If the next holder is of the same client, the answer may be its
-- notification.
local guard_key = KEYS[1]
-- include count_locks
local last = 2 * lock_count + 1
-- include node
-- include successor

local nonce, retention, pass, hint, place, way, first_fence = unpack(ARGV)
local has_place = #place > 17

if last == 3 and way == '0' and pass ~= '' and pass == guard[1] then
  local value, mine = redis.pcall('GET', lock), nonce .. ':' .. first_fence .. ':'
  if type(value) == 'string' and string.sub(value, 1, #mine) == mine then
    local done, untold = pass_on('$', hint, retention, 0, function(next_nonce, ttl, owner)
      redis.call('SET', lock, next_nonce .. ':' .. hint .. ':' .. owner, 'PX', ttl)
      return hint
    end, string.sub(place, 2, 17))
    if done then
      return done
    end
    nonce = untold or nonce
  end
end
-- include hand_over
-- include revoke

-- Q1, Q2: a scheduler only reads the lock until it is free, so the record of a job counts as a mark.
local function is_polled()
  return redis.call('PTTL', tag .. 'holdfast:way:polled:' .. name) >= 0 or redis.call('PTTL', tag .. 'holdfast:job:' .. name) >= 0
end

-- Gives way once in a period, if the lock was wanted when the period began. Otherwise hands the lock over.
local function give_way()
  local ms, period, waited, if_polled = string.match(way, '^(%d+):(%d+):(%d)(.*)$')
  local first = (if_polled == '' or is_polled()) and first_place(waited == '0' and period + 0)
  local given = tag .. 'holdfast:way:' .. period .. ':' .. name
  local noted = first and string.sub(first, 1, 4) ~= 'way:' and redis.pcall('SET', given, '1', 'NX', 'PX', '10000')
  if not (noted and noted.ok) then
    return hand_over(hint, retention)
  end
  open_way(tonumber(ms), 1)
end

-- Returns -1 if the lock was ours.
local function release(fence)
  local held = peek('GET', lock)
  local ours = type(held) == 'string' and string.sub(held, 1, 33) == nonce .. ':'
  if ours then
    redis.call('DEL', lock)
  else
    local waited = has_place and leave_queue(nonce .. place)
    if fence ~= '0' then
      resume_hand_overs()
    end
    if type(held) == 'string' then
      announce_expiry(waited and redis.call('PTTL', lock) or -1)
      return 'FOREIGN'
    end
  end
  local c = ours and string.match(held, '^%d+', 34)

  -- The release itself must not fail for the counter, or for the queue.
  -- A release by token sends -<ms>.<releaser>, which is meant to read as a negative number: it raises no counter.
  if fence ~= c and fence ~= '0' and tonumber(fence) > read_counter() then
    pcall(write_counter, fence, retention)
  end
  -- If readers hold the lock, further readers may have waited behind this attempt.
  if pass ~= '' and guard[1] == pass then
    pcall(ours and way ~= '0' and give_way or hand_over, hint, retention)
  end
  return ours and -1 or held and 'FOREIGN' or 'ABSENT'
end

local key_count = (last - 1) / 2
local answer = way == 'keep' and 'ABSENT' or -1
for n = 1, key_count do
  turn_to(n)
  if way ~= 'keep' then
    local released = release(ARGV[6 + n])
    answer = revoke(nonce, ARGV[6 + n], released == -1) or answer == -1 and released or answer
  elseif has_place then
    leave_queue(nonce .. place)
  end
end
if way ~= 'keep' and type(answer) == 'string' then
  -- Brings was_revoked(). Defining a function takes time, so only this rare branch does it.
  -- include was_revoked
  if was_revoked(nonce, first_fence, key_count) then
    return 'REVOKED'
  end
end
return answer

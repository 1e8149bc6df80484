-- Takes a lock if it is free, and raises its fencing counter. The lock's value becomes "nonce:fence:owner".
-- One call may carry several attempts. Each is answered as if it came alone.
--
-- KEYS  the guard, a hash that says whether this server may grant locks
--       for each attempt: the lock, its fencing counter
-- ARGV  nonce           32 hexadecimal digits that identify the first attempt
--       ttl_ms
--       deadline_ms     in Unix time, by this server's clock
--       pass            what admit.lua gave the client when it connected. It must equal the pass in the guard.
--       proposed_fence  the client's time in µs, proposed as the fence, or fencing token. With '0', fencing is off: the
--                       fence is 0, and no counter is touched.
--       retention_ms    how long counters are kept
--       owner           free text, which refused callers see
--       for each further attempt: its nonce, its proposed fence
--
-- Returns one of these answers, or an array of them for several attempts:
--   fence           The lock is granted with this number.
--   {'OWN', fence}  The lock was granted to this very attempt before.
--   {'BUSY', ...}   Somebody else holds the lock. parts/take.lua lists the fields.
--   {'SHUT'}        The server does not accept this pass.
--   {'LATE', now}   The deadline has passed.

local KEYS, ARGV, redis = KEYS, ARGV, redis  -- Locals are faster than globals.

local guard_key = KEYS[1]
-- `nonce` and `proposed_fence` are those of the current attempt. Each loop below advances them after an attempt.
local nonce, ttl_ms, deadline_ms, pass, proposed_fence, retention_ms, owner = unpack(ARGV, 1, 7)
local next_argument = 8
local attempt_count = (#KEYS - 1) / 2
local is_fenced = proposed_fence ~= '0'

-- include check_attempts
--   brings: largest_counter, fence_floor, max_proposed_fence

local counters  -- By attempt, as text. A missing counter is false.
if is_fenced then
  local counter_keys = {}
  for attempt = 1, attempt_count do
    counter_keys[attempt] = KEYS[2 * attempt + 1]
  end
  counters = redis.call('MGET', unpack(counter_keys))
end

local answers = {}
local new_largest_text  -- The server's largest counter, if this call raises it. It is stored once, at the end.

-- Shortcut for the usual attempt, whose lock is free and whose proposed fence is above all counters. The loop stops at
-- the first other attempt. It defines no function, because Redis pays for each definition in each call.
for attempt = 1, attempt_count do
  local lock_key, counter_key = KEYS[2 * attempt], KEYS[2 * attempt + 1]
  local fence = proposed_fence + 0  -- Parses in half the time of tonumber().
  if is_fenced then
    local counter = counters[attempt]
    -- Comparing the texts is faster than parsing the counter.
    local exceeds_counter = not counter or (#counter <= #proposed_fence and counter < proposed_fence)
    local exceeds_all = exceeds_counter and fence > largest_counter and fence > fence_floor
    if not exceeds_all or fence > max_proposed_fence then
      break
    end
  end

  local set_reply = redis.pcall('SET', lock_key, nonce .. ':' .. proposed_fence .. ':' .. owner, 'NX', 'PX', ttl_ms)
  if not (set_reply and set_reply.ok) then
    break
  end
  if is_fenced then
    redis.call('SET', counter_key, proposed_fence, 'PX', retention_ms)
    largest_counter, new_largest_text = fence, proposed_fence
  end
  answers[attempt] = fence

  nonce, proposed_fence = ARGV[next_argument], ARGV[next_argument + 1]
  next_argument = next_argument + 2
end

-- The general case answers the remaining attempts, from the one at which the shortcut above has stopped. `nonce` and
-- `proposed_fence` still belong to that attempt.
if #answers < attempt_count then
  local LOCK_POSITION = 1  -- BUSY says which of an attempt's locks is held. Here, each attempt has only one.
  -- include take
  --   brings: choose_fence(), set_lock(), why_not_set(), write_counter()
  for attempt = #answers + 1, attempt_count do
    local lock_key, counter_key = KEYS[2 * attempt], KEYS[2 * attempt + 1]
    local fence, fence_text = choose_fence(proposed_fence, is_fenced and counters[attempt])
    local is_set, set_error = set_lock(lock_key, nonce, fence, fence_text)
    if is_set then
      write_counter(counter_key, fence, fence_text)
      answers[attempt] = fence
    else
      answers[attempt] = why_not_set(lock_key, LOCK_POSITION, nonce, set_error)
    end

    nonce, proposed_fence = ARGV[next_argument], ARGV[next_argument + 1]
    next_argument = next_argument + 2
  end
end

if new_largest_text then
  redis.call('HSET', guard_key, 'hwm', new_largest_text)
end
if attempt_count == 1 then
  return answers[1]
end
return answers

-- Takes a lock if it is free, and raises its fencing counter. The lock's value becomes "nonce:fence:owner".
-- One call may carry several attempts. Each is answered as if it came alone.
--
-- KEYS  the guard, a hash that says whether this server may grant locks
--       for each attempt: the lock, its fencing counter
--       holdfast:guard:waits, if the callers can queue. They are then refused a free lock that has a queue.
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
--   {'BUSY', ...}   Somebody else holds the lock, or waits for it. parts/why_not_set.lua lists the fields.
--   {'SHUT'}        The server does not accept this pass.
--   {'LATE', now}   The deadline has passed.

local KEYS, ARGV, redis = KEYS, ARGV, redis  -- Locals are faster than globals.

local guard_key = KEYS[1]
-- `nonce` and `proposed_fence` are those of the current attempt. The loop below advances them after an attempt.
local nonce, ttl_ms, deadline_ms, pass, proposed_fence, retention_ms, owner = unpack(ARGV, 1, 7)
local next_argument = 8
local attempt_count = (#ARGV - 5) / 2
local waits_key = KEYS[2 * attempt_count + 2]  -- Exists for 10 minutes after anybody has waited on this server.
local is_fenced = proposed_fence ~= '0'

-- include check_attempts
--   brings: largest_counter, fence_floor, max_proposed_fence

local keys_to_read = {}
if is_fenced then
  for attempt = 1, attempt_count do
    keys_to_read[attempt] = KEYS[2 * attempt + 1]
  end
end
keys_to_read[#keys_to_read + 1] = waits_key  -- One MGET reads it along with the counters.
local counters = keys_to_read[1] and redis.call('MGET', unpack(keys_to_read))  -- By attempt; false if it is missing.
local anybody_waits = waits_key and counters[#keys_to_read]

local queues
if anybody_waits then
  -- include find_queues
  --   brings: find_queues()
  queues = find_queues(attempt_count)
end

-- include choose_fence
--   brings: COUNTER_BOUND, choose_fence()

local answers = {}
local new_largest_text  -- The server's largest counter, if this call raises it. It is stored once, at the end.
for attempt = 1, attempt_count do
  local lock_key, counter_key = KEYS[2 * attempt], KEYS[2 * attempt + 1]
  local has_waiters = queues and queues[attempt] and queues[attempt][1]
  local fence, fence_text = choose_fence(proposed_fence, is_fenced and counters[attempt])
  local reply
  if not has_waiters and fence < COUNTER_BOUND then
    reply = redis.pcall('SET', lock_key, nonce .. ':' .. fence_text .. ':' .. owner, 'NX', 'PX', ttl_ms)
  end

  if reply and reply.ok then
    answers[attempt] = fence
    if is_fenced then
      redis.call('SET', counter_key, fence_text, 'PX', retention_ms)
    end
    if fence > largest_counter then
      largest_counter, new_largest_text = fence, fence_text
    end
  else
    local LOCK_POSITION = 1  -- BUSY says which of an attempt's locks is held. Here, each attempt has only one.
    local NO_HOLDERS, NOT_SHARED, LEFT_MS = 0, -1, 1
    local others_come_first = has_waiters and {'BUSY', LEFT_MS, '', 0, LOCK_POSITION, 0, 0, NO_HOLDERS, NOT_SHARED}
    -- Redis pays for each function definition in each call, and most calls get all their locks.
    -- include why_not_set
    --   brings: why_not_set()
    answers[attempt] = why_not_set(lock_key, LOCK_POSITION, nonce, others_come_first or reply)
  end

  nonce, proposed_fence = ARGV[next_argument], ARGV[next_argument + 1]
  next_argument = next_argument + 2
end

if new_largest_text then
  redis.call('HSET', guard_key, 'hwm', new_largest_text)
end
if attempt_count == 1 then
  return answers[1]
end
return answers

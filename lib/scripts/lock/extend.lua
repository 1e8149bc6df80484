-- Extends the locks of a lease if the lease holds all of them. It never creates or shortens a lock.
-- One call may carry several leases with the same number of locks. Each is answered as if it came alone.
--
-- KEYS  the guard
--       the locks of each lease
-- ARGV  the first lease's nonce
--       ttl_ms
--       deadline_ms  in Unix time, by this server's clock
--       config       the ID of the server's configuration, as admit.lua has answered it
--       the nonce of each further lease
--
-- Returns one of the answers below, or an array of them for several leases.
-- In place of ABSENT or FOREIGN, a kept lock that a third party has ended gets an answer of parts/revocation.lua.

local EXTENDED = 'EXTENDED'  -- All locks last for at least ttl_ms.
local ABSENT = 'ABSENT'      -- Not all locks are ours, and the first such key is missing. Nothing has changed.
local FOREIGN = 'FOREIGN'    -- Not all locks are ours, and the first such key has another holder. Nothing has changed.
local LATE = 'LATE'          -- Returned as {LATE, now}. The deadline has passed.
local SHUT = 'SHUT'          -- Returned as {SHUT}. The server has another configuration.

local KEYS, ARGV, redis = KEYS, ARGV, redis  -- Locals are faster than globals.

local guard_key = KEYS[1]
local nonce, ttl_ms, deadline_ms, config = unpack(ARGV, 1, 4)
local next_argument = 5
local lease_count = 1 + (#ARGV - 4)  -- The first lease takes four arguments, and each further one only its nonce.
local locks_per_lease = (#KEYS - 1) / lease_count

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_ms = seconds * 1000 + math.floor(microseconds / 1000)

local refusal
if now_ms > deadline_ms + 0 then
  -- A request that was left in a dead connection's buffer must not extend a lock that its holder has given up.
  refusal = {LATE, now_ms}
elseif redis.call('HGET', guard_key, 'config') ~= config then
  -- After a reconfiguration, the locks of the old configuration must expire, so they are not extended.
  refusal = {SHUT}
end

local answers = {false}  -- A table that need not grow is faster.
if refusal then
  for lease = 1, lease_count do
    answers[lease] = refusal
  end
else
  -- include extend_key
  --   brings: extend_key()
  local values = KEYS.lock_values or redis.call('MGET', unpack(KEYS, 2))  -- A wrapper may have read them.
  for lease = 1, lease_count do
    local first, last = (lease - 1) * locks_per_lease + 1, lease * locks_per_lease
    local own_prefix = nonce .. ':'

    local answer = EXTENDED
    for i = first, last do
      local value = values[i]
      local is_ours = value and string.find(value, own_prefix, 1, true) == 1
      if not is_ours then
        -- `value` is also false for a key that is no string, so TYPE must tell whether the key exists.
        local exists = value or redis.call('TYPE', KEYS[i + 1]).ok ~= 'none'
        answer = exists and FOREIGN or ABSENT
        -- include kept_nonce
        --   brings: is_kept_nonce()
        if is_kept_nonce(nonce) then
          local NO_FENCE = '0'
          -- include revocation
          --   brings: revocation()
          answer = revocation(nonce, NO_FENCE, locks_per_lease) or answer
        end
        break
      end
    end

    if answer == EXTENDED then
      for i = first, last do
        extend_key(KEYS[i + 1], ttl_ms)
      end
    end
    answers[lease] = answer

    nonce = ARGV[next_argument]
    next_argument = next_argument + 1
  end
end

if lease_count == 1 then
  return answers[1]
end
return answers

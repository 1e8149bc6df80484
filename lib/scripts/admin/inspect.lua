-- Reads one lock. Changes nothing.
--
-- KEYS  the lock
--       its fencing counter
--       its queue and the key with its number of permits. Passed only to declare them: the script derives both names.
-- ARGV  optionally: max_waiters  how many waiters to list
--       always last: hash_tag    what this node's keys begin with, or ''
--
-- Returns {value, left_ms, counter, waiter_count, permits, waiter, ...}:
--   value, left_ms  See parts/read_key.lua.
--   counter         The fencing counter, or 0 if it is missing, invalid or unreadable.
--   waiter_count    The length of the queue, or 0 if the user has no ACL permission for queues.
--   permits         The number of permits that this node stores, or 0.
--   waiter          {owner, waited_ms, limit} for each of the first waiters:
--     owner         '' if it is unknown.
--     waited_ms     -1 if it is unknown.
--     limit         The number of permits that the waiter expects, 0 for a reader, or -1 for an exclusive lock.

local lock_key, counter_key = KEYS[1], KEYS[2]
local max_waiters = ARGV[1]
local hash_tag = ARGV[#ARGV]
local lists_waiters = #ARGV > 1

-- include read_any_type
--   brings: read_any_type()
-- include read_key
--   brings: read_key(), stored_permit_limit()
-- include queue_length
--   brings: queue_length()

local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.
local counter_text = redis.pcall('GET', counter_key)
local counter = type(counter_text) == 'string' and string.match(counter_text, '^%d+$') and tonumber(counter_text)
if not counter or counter >= COUNTER_BOUND then
  counter = 0
end

local queue_key = string.gsub(counter_key, 'holdfast:fence:', 'holdfast:wait:', 1)
local waiter_count = queue_length(queue_key)
local value, left_ms = read_key(lock_key)
local answer = {value, left_ms, counter, waiter_count, stored_permit_limit(lock_key)}
if waiter_count == 0 or not lists_waiters then
  return answer
end

local UNKNOWN = -1   -- In place of waited_ms.
local NO_LIMIT = -1  -- In place of the number of permits, for a waiter that wants the lock alone.
local MAX_OWNER_LENGTH = 256
local CLOCK_TOLERANCE_MS = 60000  -- How far in the future the start of a wait may lie, and still count as now.

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds

-- Read max_waiters + 1 entries, because the first may be no waiter, but an entry that pauses handovers.
local entries_and_tickets = redis.call('ZRANGE', queue_key, '0', max_waiters, 'WITHSCORES')
local full_length = #answer + max_waiters  -- The length of the answer once it lists max_waiters waiters.
for i = 1, #entries_and_tickets, 2 do
  -- A waiter's entry is "nonce:client:ttl:pass", followed by "/limit/slot" for a reader or a permit.
  local client, limit = string.match(entries_and_tickets[i], '^%x+:(%x+):[^/]*/?(%d*)')
  if client and #answer < full_length then
    local owner = redis.pcall('GET', hash_tag .. 'holdfast:client:' .. client)
    if type(owner) == 'string' then
      owner = string.sub(owner, 1, MAX_OWNER_LENGTH)
    else
      owner = ''
    end

    -- A ticket is the start of the wait in µs. It is 0, or far in the future, if the waiter knew no node's clock.
    local ticket = tonumber(entries_and_tickets[i + 1])
    local waited_ms = math.floor((now_us - ticket) / 1000)
    if ticket > 0 and waited_ms > -CLOCK_TOLERANCE_MS then
      waited_ms = math.max(waited_ms, 0)
    else
      waited_ms = UNKNOWN
    end

    answer[#answer + 1] = {owner, waited_ms, tonumber(limit) or NO_LIMIT}
  end
end
return answer

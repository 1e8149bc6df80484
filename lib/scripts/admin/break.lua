-- Reads a lock that is to be broken, and deletes it if the caller sends the digest of its value. Callers do that only
-- for the key of another program: they release Holdfast's own locks by their nonces. The script also reports which
-- attempts may still get the lock from its queue.
--
-- KEYS  the lock
-- ARGV  after_nonce  only readers and permits with a larger nonce are listed. With '', the list starts at the first.
--       any number of these, in any order:
--         a digest from an earlier answer (40 digits): delete the key if its value is still the same
--         the nonce of an attempt (32 digits): report whether it waits, and drop its queue entry if its client is gone
--       hash_tag     what this node's keys begin with, or ''
--
-- Returns {value, left_ms, digest, waiting}:
--   value, left_ms  See parts/read_key.lua. They are from before the deletion.
--   digest          The SHA-1 of the value. It is '' for a missing key, and for readers or permits, which stay.
--   waiting         One of the two digits below for each nonce, in their order.

local MAY_WAIT = '1'  -- This node may still hand the lock over to the attempt.
local DOES_NOT_WAIT = '0'

local NONCE_LENGTH = 32
local PTTL_NO_KEY = -2  -- What PTTL answers for a missing key.

local lock_key = KEYS[1]
local after_nonce = ARGV[1]
-- The range of ARGV that has the SHA-1 digests of lock values to delete, and the nonces of attempts to look for.
local first_digest_or_nonce, last_digest_or_nonce = 2, #ARGV - 1
local hash_tag = ARGV[#ARGV]

-- include read_any_type
--   brings: read_any_type()
-- include read_key
--   brings: read_key(), reserve_reply_bytes()

-- Step 1: for each nonce in ARGV, find out whether its attempt waits in the lock's queue.
-- wait_digits has MAY_WAIT or DOES_NOT_WAIT for each nonce. position_of maps a nonce to its index in that list.
local wait_digits, position_of = {}, {}
for i = first_digest_or_nonce, last_digest_or_nonce do
  local digest_or_nonce = ARGV[i]
  if #digest_or_nonce == NONCE_LENGTH then
    wait_digits[#wait_digits + 1] = DOES_NOT_WAIT
    position_of[digest_or_nonce] = #wait_digits
  end
end

if #wait_digits > 0 then
  -- Returns whether a client still listens for notifications and has its presence key. A refused command counts as yes.
  local function is_present(client)
    local subcommand = 'NUMSUB'
    if hash_tag ~= '' then
      subcommand = 'SHARDNUMSUB'
    end
    local _, listener_count = unpack(redis.pcall('PUBSUB', subcommand, hash_tag .. 'holdfast:to:' .. client))
    return listener_count ~= 0 and redis.pcall('GET', hash_tag .. 'holdfast:client:' .. client) ~= false
  end

  local queue_key = hash_tag .. 'holdfast:wait:' .. string.sub(lock_key, #hash_tag + 1)
  local entries = redis.pcall('ZRANGE', queue_key, '0', '-1')
  -- If the queue may exist, but the ACL forbids reading it, any of the attempts may be waiting (rule 12).
  if entries.err and redis.pcall('PTTL', queue_key) ~= PTTL_NO_KEY then
    for i = 1, #wait_digits do
      wait_digits[i] = MAY_WAIT
    end
  end

  for _, entry in ipairs(entries) do
    local nonce, client = string.match(entry, '^(%x+):(%x+):')
    local position = nonce and position_of[nonce]
    if position then
      -- A client that is gone loses its queue entry, so that it cannot return and get the lock (rule 10).
      local is_removed = false
      if not is_present(client) then
        is_removed = redis.pcall('ZREM', queue_key, entry) == 1
      end
      if not is_removed then
        wait_digits[position] = MAY_WAIT
      end
    end
  end
end
local waiting_text = table.concat(wait_digits)
reserve_reply_bytes(#waiting_text)

-- Step 2: read the key.
local value, left_ms = read_key(lock_key, after_nonce)
local has_readers_or_permits = type(value) == 'table' and not value.ok
if left_ms == PTTL_NO_KEY or has_readers_or_permits then
  return {value, left_ms, '', waiting_text}
end

-- Step 3: delete the key if the caller has sent its digest. `value` may be truncated, so the key is read again.
local whole_value
if type(value) == 'string' then
  whole_value = redis.call('GET', lock_key)
else
  whole_value = redis.call('DUMP', lock_key)
end
local digest = redis.sha1hex(whole_value)
for i = first_digest_or_nonce, last_digest_or_nonce do
  if ARGV[i] == digest then
    redis.call('DEL', lock_key)
  end
end
return {value, left_ms, digest, waiting_text}

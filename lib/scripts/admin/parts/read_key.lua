-- Reads the key of a lock, whatever its type and value, for the scripts that inspect, list or break locks.
--
-- Takes:   hash_tag, read_any_type()
-- Defines: read_key(), stored_permit_limit(), reserve_reply_bytes(), reply_bytes_left, BYTES_PER_ELEMENT

-- A large reply would delay the locks on the same connection. So each element of the reply takes its length
-- plus BYTES_PER_ELEMENT from a budget.
local reply_bytes_left = 62000
local BYTES_PER_ELEMENT = 64

-- Takes `size` bytes from the reply's budget, for something that the including script adds to the reply.
local function reserve_reply_bytes(size)
  reply_bytes_left = reply_bytes_left - size
end

-- Returns a semaphore's limit, its total number of permits, as this node stores it. Returns 0 if none is stored.
local function stored_permit_limit(key)
  local text = redis.pcall('GET', hash_tag .. 'holdfast:limit:' .. string.sub(key, #hash_tag + 1))
  if type(text) ~= 'string' then
    return 0
  end
  return tonumber(string.match(text, '^(%d+):')) or 0
end

-- Readers and permits share a hash (parts/holders.lua). Returns nil for any other hash, and otherwise
-- {count, limit, more, holder, ...}:
--   count   The number of holders, without those that this function has found expired.
--   limit   The number of permits, or 0 for readers.
--   more    1 if further holders follow the listed ones, else 0.
--   holder  "nonce:fence:left_ms:slot:owner", sorted by nonce.
-- Without the ACL permission for HGETALL, the holders are only counted. The arguments are those of read_key().
local function describe_holders(key, after_nonce, is_quick)
  local NONCE_LENGTH, MAX_FENCE_LENGTH, MAX_HOLDER_LENGTH = 32, 20, 330
  local SAMPLE_SIZE = 100  -- How many holders are listed if there is no `after_nonce`.
  local MAX_BYTES_PER_HOLDER = 400

  local summary = read_any_type('HGET', key, 'holders')
  if type(summary) ~= 'string' then
    return nil
  end
  local count_text, limit_text = string.match(summary, '^(%d+):(%d+):%d+:%d+:%d*$')
  if not count_text then
    return nil
  end
  local count = tonumber(count_text)

  local fields_and_values = {}
  local only_counts = is_quick and count > SAMPLE_SIZE
  if not only_counts then
    fields_and_values = redis.pcall('HGETALL', key)
  end
  local time = redis.call('TIME')
  local seconds, microseconds = time[1], time[2]
  local now_ms = seconds * 1000 + math.floor(microseconds / 1000)

  local is_sample = not after_nonce
  local holders = {}
  for i = 1, #fields_and_values, 2 do
    local nonce, value = fields_and_values[i], fields_and_values[i + 1]
    if #nonce == NONCE_LENGTH and nonce > (after_nonce or '') then
      local fence, expiry, slot_and_owner = string.match(value, '^(%d+):(%d+):(%-?%d+:.*)$')
      if fence then
        local left_ms = expiry - now_ms
        local is_sample_complete = is_sample and #holders > SAMPLE_SIZE  -- One holder too many shows that more follow.
        if left_ms < 0 then
          count = count - 1
        elseif not is_sample_complete then
          local numbers = string.format(':%s:%.0f:', string.sub(fence, 1, MAX_FENCE_LENGTH), left_ms)
          holders[#holders + 1] = string.sub(nonce .. numbers .. slot_and_owner, 1, MAX_HOLDER_LENGTH)
        end
      end
    end
  end
  table.sort(holders)

  -- A resize changes only the separately stored number of permits, so that number overrides the one in the hash.
  local limit = tonumber(limit_text)
  if limit_text ~= '0' then
    local permits = stored_permit_limit(key)
    if permits > 0 then
      limit = permits
    end
  end

  local HAS_MORE_INDEX = 3  -- The index in `description` of the flag that is 1 if the list of holders is incomplete.
  local description = {count, limit, 0}
  reply_bytes_left = reply_bytes_left - #description * BYTES_PER_ELEMENT
  for i, holder in ipairs(holders) do
    local is_full
    if is_sample then
      is_full = i > SAMPLE_SIZE
    else
      is_full = reply_bytes_left < MAX_BYTES_PER_HOLDER
    end
    if is_full then
      description[HAS_MORE_INDEX] = 1
      break
    end
    description[HAS_MORE_INDEX + i] = holder
    reply_bytes_left = reply_bytes_left - #holder - BYTES_PER_ELEMENT
  end
  return description
end

-- Returns the key's value, and its PTTL: the time left in ms, -1 without an expiry, or -2 without a key. The value is
--   '' for a missing key,
--   the first 320 bytes of a string,
--   the result of describe_holders() for readers or permits,
--   or else the key's type, as a status: {ok = 'list'}.
-- With after_nonce, holders with larger nonces are listed until the reply is full. Without it, any 100 are listed.
-- is_quick is for reading many keys: long strings are not read in full, and more than 100 holders are only counted.
local function read_key(key, after_nonce, is_quick)
  local PTTL_NO_KEY = -2
  local MAX_VALUE_LENGTH, LAST_BYTE_INDEX = 320, '319'

  local left_ms = redis.call('PTTL', key)
  local value
  if left_ms == PTTL_NO_KEY then
    value = ''
  elseif is_quick then
    value = read_any_type('GETRANGE', key, '0', LAST_BYTE_INDEX)
  else
    value = read_any_type('GET', key)
  end
  reply_bytes_left = reply_bytes_left - 2 * BYTES_PER_ELEMENT

  if type(value) == 'string' then
    if #value > MAX_VALUE_LENGTH then
      value = string.sub(value, 1, MAX_VALUE_LENGTH)
    end
    reply_bytes_left = reply_bytes_left - #value
    return value, left_ms
  end

  local TYPE_NAME_LENGTH = 12  -- The bytes to allow for the reply of TYPE.
  local key_type = redis.call('TYPE', key)
  reply_bytes_left = reply_bytes_left - TYPE_NAME_LENGTH
  local holders = key_type.ok == 'hash' and describe_holders(key, after_nonce, is_quick)
  return holders or key_type, left_ms
end

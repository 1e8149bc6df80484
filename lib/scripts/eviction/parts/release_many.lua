-- The shortcut of eviction/release.lua for any number of leases. It reads and writes the guard once for all.
--
-- Takes:   guard_key, waits_key, lock_count, RELEASED, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: release_many()

local function release_many()
  local EXPIRY_DIGITS = 13  -- A shadow begins with them (parts/shadow_format.lua).
  local lease_count = #ARGV - 1 - lock_count
  local counts = lease_count == lock_count and redis.call('HGET', guard_key, 'shadows')
  if not counts then
    return nil
  end
  local bucket_count_text, shadow_count_text = string.match(counts, '^(%d+):(%d+)$')
  local bucket_count = bucket_count_text + 0
  local lock_keys, fields = {}, {}
  for i = 1, lock_count do
    lock_keys[i] = KEYS[2 * i]
    fields[i] = bucket_field(lock_keys[i], LOCK_BUCKET_FORMAT, bucket_count)
  end
  local old_buckets = redis.call('HMGET', guard_key, unpack(fields))
  local found = redis.call('MGET', waits_key, unpack(lock_keys))
  local anybody_waits = found[1]

  local answers, new_buckets = {}, {}
  local guard_changes = {'shadows', string.format('%s:%d', bucket_count_text, shadow_count_text - lock_count)}
  local nonce = ARGV[1]
  for i = 1, lock_count do
    local lock_key, field, value = lock_keys[i], fields[i], found[i + 1]
    local fence, next_nonce = ARGV[2 * i + 1], ARGV[2 * i + 2]
    if not value or string.find(value, nonce .. ':' .. fence .. ':', 1, true) ~= 1 then
      return nil
    end
    if anybody_waits then
      local queue_key = string.gsub(KEYS[2 * i + 1], 'holdfast:fence:', 'holdfast:wait:', 1)
      if redis.pcall('ZRANGE', queue_key, '0', '0')[1] then
        return nil
      end
    end

    -- The value has the lease's secret nonce, so no other shadow contains this text.
    local bucket = new_buckets[field] or old_buckets[i] or ''
    local shadow_tail = string.format('s%d:%d:', #lock_key, #value) .. lock_key .. value
    local tail_start, tail_end = string.find(bucket, shadow_tail, 1, true)
    if not tail_start then
      return nil
    end
    new_buckets[field] = string.sub(bucket, 1, tail_start - EXPIRY_DIGITS - 1) .. string.sub(bucket, tail_end + 1)
    guard_changes[2 * i + 1], guard_changes[2 * i + 2] = field, new_buckets[field]
    answers[i] = RELEASED
    nonce = next_nonce
  end

  -- DEL comes first: a server whose memory is full allows it, and then allows HSET.
  redis.call('DEL', unpack(lock_keys))
  redis.call('HSET', guard_key, unpack(guard_changes))
  if lock_count == 1 then
    return RELEASED
  end
  return answers
end

-- The shortcut of eviction/release.lua for one lease of one lock, whose shadow is the latest of its bucket, on a server
-- without waiters. It creates no tables, which would double its extra cost.
--
-- Takes:   guard_key, RELEASED, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: release_one()

local function release_one()
  local MAX_HEADER_LENGTH = 24  -- Of a shadow, up to its key (parts/shadow_format.lua). No whole shadow is that short.
  local lock_key, recent_waiters_key = KEYS[2], KEYS[4]
  local nonce, fence = ARGV[1], ARGV[3]
  local found = redis.call('MGET', lock_key, recent_waiters_key)
  local value, anybody_waits = found[1], found[2]
  local is_usual = value and not anybody_waits and string.find(value, nonce .. ':' .. fence .. ':', 1, true) == 1
  local counts = is_usual and redis.call('HGET', guard_key, 'shadows')
  if not counts then
    return nil
  end

  local bucket_count_text, shadow_count_text = string.match(counts, '^(%d+):(%d+)$')
  local field = bucket_field(lock_key, LOCK_BUCKET_FORMAT, bucket_count_text + 0)
  local bucket = redis.call('HGET', guard_key, field) or ''
  local header_end, shadow_end = string.find(bucket, ':' .. lock_key .. value, 1, true)
  if not header_end or header_end > MAX_HEADER_LENGTH then
    return nil
  end

  -- DEL comes first: a server whose memory is full allows it, and then allows HSET.
  redis.call('DEL', lock_key)
  local new_counts = string.format('%s:%d', bucket_count_text, shadow_count_text - 1)
  redis.call('HSET', guard_key, 'shadows', new_counts, field, string.sub(bucket, shadow_end + 1))
  return RELEASED
end

-- What the shortcuts of share_acquire.lua and share_release.lua have in common. They serve a call for one reader or
-- permit of one lock that nobody waits for. They leave any other call to the general path, before they change anything.
--
-- Defines: read_usual_share()

-- Returns nil if the lock has a queue, if one of its holders has expired, or if they are not of the caller's kind. With
-- needs_room, it also does so if all permits are held. Otherwise returns a table with these members:
--   summary                          the lock's field `holders` (parts/holders.lua), or false if the lock is no hash
--   count, first_ms, last_ms, slots  the parts of the summary. The times are texts, or false without holders.
--   own_holder                       the lock's field for the caller's nonce, or false
--   seconds, now_ms                  the server's time. `seconds` is a text.
-- The server's time in µs is the second result.
local function read_usual_share(hash_tag, lock_name, needs_room)
  local PTTL_NO_KEY = -2
  local lock_key, nonce, limit = KEYS[2], ARGV[8], ARGV[10]
  local found = redis.pcall('HMGET', lock_key, 'holders', nonce)
  local summary = found[1]
  local count, held_limit, first_ms, last_ms, slots = 0, limit, false, false, ''
  if summary then
    count, held_limit, first_ms, last_ms, slots = string.match(summary, '^(%d+):(%d+):(%d+):(%d+):([01]*)$')
  end
  if found.err or held_limit ~= limit or (needs_room and count == limit) then
    return nil
  end
  if redis.pcall('PTTL', hash_tag .. 'holdfast:wait:' .. lock_name) ~= PTTL_NO_KEY then
    return nil
  end
  local time = redis.call('TIME')
  local now_us = time[1] * 1000000 + time[2]
  local now_ms = (now_us - now_us % 1000) / 1000
  if summary and now_ms > first_ms + 0 then
    return nil
  end
  return {summary = summary, count = count + 0, first_ms = first_ms, last_ms = last_ms, slots = slots,
          own_holder = found[2], seconds = time[1], now_ms = now_ms}, now_us
end

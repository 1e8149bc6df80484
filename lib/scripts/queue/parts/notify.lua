-- Notifies waiters. A notification is "nonce:news:pass:key of the lock". The pass is a value that changes whenever the
-- server may have lost locks. The news is one of these:
--   a fence          The waiter has the lock now. For readers and permits, slot numbers follow (parts/grant_share.lua).
--   in<ms>           The lock expires in so many ms.
--   way, behind      Handovers pause, to leave the free lock to clients that poll (parts/pause.lua). The first waiter
--                    gets `way`, and the next ones `behind`. They must ask again when the pause ends.
--   out              The waiter must ask again.
--
-- Takes:   current_pass, hash_tag, lock_key, queue_key, MAX_POLL_INTERVAL_MS, QUEUE_EXTRA_TTL_MS, is_listening()
-- Defines: notification_text(), notify(), notify_first_waiters(), announce_expiry()

local function notification_text(nonce, news)
  return nonce .. ':' .. news .. ':' .. current_pass .. ':' .. lock_key
end

-- Publishes news for the attempt `nonce` to its client. Returns false if the user has no ACL permission to publish.
local function notify(client, nonce, news)
  local command = 'PUBLISH'
  if hash_tag ~= '' then
    command = 'SPUBLISH'
  end
  local reply = redis.pcall(command, hash_tag .. 'holdfast:to:' .. client, notification_text(nonce, news))
  return type(reply) == 'number'
end

-- Notifies the first few waiters whose clients listen. One waiter would not be enough, because it may give up before it
-- asks again. Its client may also die, so only MAX_PER_CLIENT of the notified waiters belong to one client.
local function notify_first_waiters(news_for_first, news_for_others)
  local MAX_NOTIFIED_WAITERS, MAX_PER_CLIENT = 3, 2
  local LAST_RANK_TO_READ = '999'
  local news = news_for_first
  local notified_count, count_by_client = 0, {}
  for _, entry in ipairs(redis.call('ZRANGE', queue_key, '0', LAST_RANK_TO_READ)) do
    local nonce, client = string.match(entry, '^(%x+):(%x+):')
    if client and count_by_client[client] ~= MAX_PER_CLIENT and is_listening(client) then
      notify(client, nonce, news)
      news = news_for_others
      count_by_client[client] = (count_by_client[client] or 0) + 1
      notified_count = notified_count + 1
      if notified_count == MAX_NOTIFIED_WAITERS then
        return
      end
    end
  end
end

-- Notifies the first waiters that the lock expires in `left_ms`, if they might otherwise sleep past that time. They
-- must poll then, because a holder that has died hands nothing over. Errors are ignored.
local function announce_expiry(left_ms)
  local OVERSLEEP_TOLERANCE_MS = 50
  if left_ms < 0 or left_ms >= MAX_POLL_INTERVAL_MS then
    return
  end
  local queue_left_ms = redis.pcall('PTTL', queue_key)
  if type(queue_left_ms) ~= 'number' then
    return
  end
  -- The time until the last waiter polls again. The queue's TTL is always set to that time plus QUEUE_EXTRA_TTL_MS.
  local longest_sleep_ms = queue_left_ms - QUEUE_EXTRA_TTL_MS
  if longest_sleep_ms > left_ms + OVERSLEEP_TOLERANCE_MS then
    local news = string.format('in%d', left_ms)
    pcall(notify_first_waiters, news, news)
  end
end

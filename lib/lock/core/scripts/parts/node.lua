-- What all scripts with queues know of the node, and of the lock that they are working on.
local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local now_ms = (now_us - now_us % 1000) / 1000
local guard = redis.call('HMGET', KEYS[1], 'pass', 'hwm', 'floor')

-- At a cluster's seat, the keys and channels that are made here begin with its hash tag, too.
local tag = string.sub(KEYS[1], 1, -1 - #'holdfast:guard')

-- `name` includes the key prefix. `known` has what has been read of the lock.
local lock, counter, name, queue, known
local function turn_to(n)
  if lock ~= KEYS[2 * n] then
    lock, counter, known = KEYS[2 * n], KEYS[2 * n + 1], {}
    name = string.sub(lock, #tag + 1)
    queue = tag .. 'holdfast:wait:' .. name
  end
end
turn_to(1)
-- include peek

-- Sends a notice. Returns false if the user has no right to do so.
local function tell(client, nonce, word)
  local notice = nonce .. ':' .. word .. ':' .. guard[1] .. ':' .. lock
  return type(redis.pcall(tag == '' and 'PUBLISH' or 'SPUBLISH', tag .. 'holdfast:to:' .. client, notice)) == 'number'
end

-- Whether the client listens on this server. Replicas get all that is published, too, so nothing may be told
-- before that is known. nil if the user has no right to ask.
local function listens(client)
  local count = redis.pcall('PUBSUB', tag == '' and 'NUMSUB' or 'SHARDNUMSUB', tag .. 'holdfast:to:' .. client)[2]
  return count and count > 0
end

-- Notifies the first waiters: the first one with `word`, and the others with `behind`. The first one may have left by
-- the time it should ask, or its client may have died. So three are told, at most two of them in one client.
local function tell_first(word, behind)
  local seen, told = {}, 0
  for _, waiter in ipairs(redis.call('ZRANGE', queue, '0', '999')) do
    local nonce, client = string.match(waiter, '^(%x+):(%x+):')
    if client and told < 3 and seen[client] ~= 2 and listens(client) then
      tell(client, nonce, told == 0 and word or behind)
      seen[client], told = (seen[client] or 0) + 1, told + 1
    end
  end
end

-- A refused waiter polls again when the lock expires (in `left` ms), and within 10 s at the latest. The queue
-- expires 10 minutes after the latest such time, so its expiry shows for how long waiters may still sleep.
local function keep_queue(left)
  local ms = 600000 + (left >= 0 and math.min(left, 10000) or 10000)
  if redis.call('PTTL', queue) < ms then
    redis.call('PEXPIRE', queue, ms)
  end
end

-- The lock expires in `left` ms. Notifies the first waiters if they may expect a later time. (A holder that dies
-- hands nothing over.)
local function announce_expiry(left)
  local kept = left >= 0 and left < 10000 and redis.pcall('PTTL', queue)
  if type(kept) == 'number' and kept - 600000 > left + 50 then
    local word = string.format('in%d', left)
    pcall(tell_first, word, word)
  end
end

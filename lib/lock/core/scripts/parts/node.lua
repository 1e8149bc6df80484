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

-- Takes a lock, or a place in its queue.
--   KEYS     the guard, the lock, its counter, its queue
--   ARGV     nonce, ttl (ms), deadline (this node's Unix time in ms), pass, hint, retention of the counter
--            (ms), owner, client ('' takes no place), ticket, the place of the caller's previous attempt ('': none),
--            and 'polled' if the caller knows of polling clients
-- Answers as acquire does for one lock. BUSY also has the caller's position in the queue, or 0 without a place,
-- and the length of the queue.
-- include node
-- include refusal

local nonce, ttl, deadline, pass, hint, retention, owner, client, ticket, previous = unpack(ARGV)
if now_ms > tonumber(deadline) then
  return {'LATE', now_ms}
end
if pass == '' or guard[1] ~= pass then
  return {'SHUT'}
end

local place = client ~= '' and nonce .. ':' .. client .. ':' .. ttl .. ':' .. pass
local held = peek('GET', lock)
local holder = type(held) == 'string' and string.sub(held, 1, 32)
-- This attempt replaces the previous one. If it is the caller's turn, it gets the grant in the reply.
if previous ~= '' then
  drop_place(previous)
  if holder == string.sub(previous, 1, 32) then
    redis.call('DEL', lock)
    held = nil
  end
end
if held then
  local left = redis.call('PTTL', lock)
  -- A proxy may repeat a request. A nonce that has the lock gets no place.
  if place and holder ~= nonce then
    enqueue(place, ticket, client, owner, left)
  end
  local refusal = busy(1, left, held, place)
  -- Q2: a key without an owner, a counter and holders is another library's.
  local foreign = refusal[3] == '' and refusal[4] == 0 and refusal[8] == -1
  if place and (foreign or ARGV[11]) then
    -- include note_poller
    note_poller(counter, foreign and 600000 or 10000)
  end
  return refusal
end

-- Most calls have ended by now, and need not make these functions.
-- include hand_over
local others = first_place()
if place and others then
  -- Without the right to this command the caller cannot skip dead waiters. The error makes it poll.
  redis.call('PUBSUB', tag == '' and 'NUMSUB' or 'SHARDNUMSUB', tag .. 'holdfast:to:' .. client)
  enqueue(place, ticket, client, owner, 0)
end
local digits, refusal = others and hand_over(hint, retention, place)
-- The others may all be dead. (If one has the lock now, it is not free.)
if not digits and not (others and first_place()) then
  digits, refusal = take(nonce, owner, ttl, hint, retention)
end
if digits or refusal then
  return tonumber(digits) or refusal
end
local way = way_left(first_place())
local left = redis.call('PTTL', lock)
left = left >= 0 and left or math.max(way, wanted_for(), 1)
if place then
  keep_queue(left)
end
return busy(1, left, redis.pcall('GET', lock), place)

-- Takes a lock, or a place in its queue.
--   KEYS     the guard, the lock, its counter
--   ARGV     nonce, ttl (ms), deadline (this node's Unix time in ms), pass, hint, retention of the counter
--            (ms), owner, client ('' takes no place), ticket
-- Answers as acquire does for one lock. BUSY also has the caller's position in the queue, or 0 without a place,
-- and the length of the queue.
-- include hand_over
-- include refusal

local nonce, ttl, deadline, pass, hint, retention, owner, client, ticket = unpack(ARGV)
if now_ms > tonumber(deadline) then
  return {'LATE', now_ms}
end
if pass == '' or guard[1] ~= pass then
  return {'SHUT'}
end

local free = redis.call('PTTL', lock) == -2
local others = free and first_place()
local place = client ~= '' and nonce .. ':' .. client .. ':' .. ttl .. ':' .. pass
if place and (others or not free) then
  enqueue(place, ticket, client, owner)
end
local digits, refusal = others and hand_over(hint, retention, place)
-- The others may all be dead. (If one has the lock now, it is not free.)
if free and not digits and not (others and first_place()) then
  digits, refusal = take(nonce, owner, ttl, hint, retention)
end
return tonumber(digits) or refusal or busy(1, place)

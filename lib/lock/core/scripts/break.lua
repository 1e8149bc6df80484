-- Reads a lock that is to be removed. Deletes the key of another program, if the key is unchanged. (Holdfast's
-- own locks are released by their nonces instead.)
--   KEYS     the lock
--   ARGV     the nonce behind which holders are listed; then digests of values to delete, or nonces of attempts
-- Returns {value, pttl, digest, waiting} (parts/read_key.lua), as they were before the deletion. `waiting` has a
-- digit for each nonce: 1 if this node may still hand the lock to that attempt.
-- include read_key

local asked, waiting = {}, {}
for i = 2, #ARGV - 1 do
  if #ARGV[i] == 32 then
    waiting[#waiting + 1] = '0'
    asked[ARGV[i]] = #waiting
  end
end
-- Rule 10: as in a hand-over, a client that is not there loses its place. So it cannot return and get the lock.
local queue = tag .. 'holdfast:wait:' .. string.sub(KEYS[1], #tag + 1)
local places = waiting[1] and redis.pcall('ZRANGE', queue, '0', '-1') or {}
-- Rule 12: any attempt may wait in a queue that the user may not read.
if places.err and redis.pcall('PTTL', queue) ~= -2 then
  for i = 1, #waiting do
    waiting[i] = '1'
  end
end
for _, place in ipairs(places) do
  local nonce, client = string.match(place, '^(%x+):(%x+):')
  if nonce and asked[nonce] then
    local listeners = redis.pcall('PUBSUB', tag == '' and 'NUMSUB' or 'SHARDNUMSUB', tag .. 'holdfast:to:' .. client)[2]
    local there = listeners ~= 0 and redis.pcall('GET', tag .. 'holdfast:client:' .. client)
    if there or redis.pcall('ZREM', queue, place) ~= 1 then
      waiting[asked[nonce]] = '1'
    end
  end
end
waiting, room = table.concat(waiting), room - #waiting

local value, pttl = read_key(KEYS[1], false, ARGV[1])
if pttl == -2 or type(value) == 'table' and not value.ok then
  return {value, pttl, '', waiting}
end
local digest = redis.sha1hex(redis.call(type(value) == 'string' and 'GET' or 'DUMP', KEYS[1]))
for i = 2, #ARGV - 1 do
  if digest == ARGV[i] then
    redis.call('DEL', KEYS[1])
  end
end
return {value, pttl, digest, waiting}

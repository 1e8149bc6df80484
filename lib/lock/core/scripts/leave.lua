-- Releases locks, or an attempt to take them, and its places in queues. Hands the locks over.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     nonce, retention of the counters (ms), pass ('': hands nothing over), hint, the place without its
--            nonce, for how long locks are left to clients that know no queues (ms), or 'keep' to leave the
--            queue alone; then for each lock its fence (0: none)
-- Answers as release does.
-- include hand_over

local nonce, retention, pass, hint, place, way = unpack(ARGV)

local function give_way()
  local next_nonce, client = string.match(first_place() or '', '^(%x+):(%x+):')
  if client then
    open_way(tonumber(way), 1)
    tell(client, next_nonce, 'way')
  end
end

-- Returns -1 if the lock was ours.
local function release(fence)
  local held = redis.pcall('GET', lock)
  local by, c = string.match(type(held) == 'string' and held or '', '^(%x+):(%d*)')
  local ours = by == nonce
  if ours then
    redis.call('DEL', lock)
  elseif type(held) == 'string' then
    return 'FOREIGN'
  end

  -- The release itself must not fail for the counter, or for the queue.
  if fence ~= c and fence ~= '0' and tonumber(fence) > read_counter() then
    pcall(write_counter, fence, retention)
  end
  -- If readers hold the lock, further readers may have waited behind this attempt.
  if pass ~= '' and guard[1] == pass then
    pcall(ours and way ~= '0' and give_way or hand_over, hint, retention)
  end
  return ours and -1 or held and 'FOREIGN' or 'ABSENT'
end

local answer = way == 'keep' and 'ABSENT' or -1
for n = 1, (#KEYS - 1) / 2 do
  turn_to(n)
  redis.pcall('ZREM', queue, nonce .. place)
  if way ~= 'keep' then
    local released = release(ARGV[6 + n])
    answer = answer == -1 and released or answer
  end
end
return answer

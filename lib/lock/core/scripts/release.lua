-- Deletes those locks of a lease that are ours, and raises their counters to the fences that were
-- given out; and of further leases that were asked for along with it, each as if it came alone.
--   KEYS     the guard, then for each lock: the lock, its counter; then holdfast:guard:waits, and any tombstones
--   ARGV     nonce, retention of the counters (ms), for each lock its fence (0: none; see parts/revoke.lua); for each
--            further lease, of as many locks: nonce, the fences. A refused caller that polls sends 'polls' as its fences.
-- Answers a lease -1 if all were ours; else by the first that was not 'ABSENT' (nothing there) or
-- 'FOREIGN' (there, but not ours). Answers several with an array. (-1 is no counter, so that nothing
-- takes it for a grant.) Answers -2 if others wait in the queue of a lock: then nothing is released, the
-- lock is kept for a moment, and the caller is to hand it over (leave.lua). Answers -3 if, besides, not all
-- locks were ours. A call that declares tombstones gets 'REVOKED' in place of 'ABSENT' or 'FOREIGN' if another
-- release by token has deleted the lock.

local KEYS, ARGV = KEYS, ARGV

-- The usual case: one lock whose counter is its fence, and nobody waits.
if #ARGV == 3 and #KEYS == 4 then
  local found = redis.call('MGET', KEYS[2], KEYS[4])
  if found[1] and not found[2] and string.find(found[1], ARGV[1] .. ':' .. ARGV[3] .. ':', 1, true) == 1 then
    redis.call('DEL', KEYS[2])
    return -1
  end
end
-- include declared

local count = (last - 1) / 2
local retention = ARGV[2]
local leases = #ARGV - 1 - count
local names = count / leases
local waits_index = last + 1
local declares_tombstones = #KEYS > waits_index
local answers, locks, ended, deleted, behind, awaited, whole = {}, {}, {}, {}, {}, {}, {}

for n = 1, count do
  locks[n] = KEYS[2 * n]
end
-- This is set for 10 minutes when somebody waits for any lock here.
locks[count + 1] = waits
local values = redis.call('MGET', unpack(locks))

-- The same for several leases of one lock each.
if names == 1 and leases > 1 and not values[count + 1] then
  local find = string.find
  for l = 1, leases do
    local held = values[l]
    if not held or find(held, ARGV[l > 1 and 2 * l or 1] .. ':' .. ARGV[2 * l + 1] .. ':', 1, true) ~= 1 then
      break
    end
    answers[l] = -1
  end
  -- If a lease is named twice, the code below works out the rest.
  if answers[leases] and redis.call('DEL', unpack(locks, 1, count)) == leases then
    return answers
  end
end

if values[count + 1] then
  -- include polled
  for n = 1, count do
    local l = math.ceil(n / names)
    local nonce, held = ARGV[l > 1 and 2 + (names + 1) * (l - 1) or 1], values[n]
    local ours = held and string.sub(held, 1, #nonce + 1) == nonce .. ':'
    whole[l] = whole[l] ~= false and ours
    local queue = string.gsub(KEYS[2 * n + 1], 'holdfast:fence:', 'holdfast:wait:', 1)
    -- A user without the permissions for queues gets an error, which counts as a queue.
    if ARGV[l + n + 1] == 'polls' and next(redis.pcall('ZRANGE', queue, '0', '0')) then
      note_poller(KEYS[2 * n + 1], 10000)
    end
    -- An attempt at several locks may have let go one for which others wait, and have failed.
    if (ours or names > 1 and not held) and redis.pcall('ZRANGE', queue, 0, 0)[1] then
      awaited[l] = true
      if ours and redis.call('PTTL', locks[n]) > 500 then
        redis.call('PEXPIRE', locks[n], 500)
      end
    end
  end
end

for l = 1, leases do
  local fences = 2 + (names + 1) * (l - 1)
  local nonce = ARGV[l > 1 and fences or 1]
  answers[l] = awaited[l] and (whole[l] and -2 or -3) or -1
  for i = 1, awaited[l] and 0 or names do
    local n = names * (l - 1) + i
    local lock, held, fence = locks[n], values[n], ARGV[fences + i]
    if ended[lock] then
      held = false
    end
    -- Mostly it is the grant of this very number, which set the counter to it.
    local grant = nonce .. ':' .. fence .. ':'
    local level = held and string.sub(held, 1, #grant) == grant
    local ours = level or held and string.sub(held, 1, #nonce + 1) == nonce .. ':'
    if ours then
      ended[lock], deleted[#deleted + 1] = true, lock
    elseif answers[l] == -1 then
      -- What is no string is read as nothing.
      local there = held or not ended[lock] and redis.call('TYPE', lock).ok ~= 'none'
      answers[l] = there and 'FOREIGN' or 'ABSENT'
      if declares_tombstones then
        -- Brings was_revoked(). Defining a function takes time, so only this rare branch does it.
        -- include was_revoked
        if was_revoked(nonce, fence, names) then
          answers[l] = 'REVOKED'
        end
      end
    end

    if not level and fence ~= '0' and fence ~= 'polls' then
      behind[#behind + 1] = {KEYS[2 * n + 1], fence, nonce, l, ours or false}
    end
  end
end

if #deleted > 0 then
  redis.call('DEL', unpack(deleted))
end

-- include revoke
-- include peek

local function raise_counter(counter, fence)
  local text = peek('GET', counter)
  -- None where there is none, or rubbish.
  local c = type(text) == 'string' and string.match(text, '^%d+$') and tonumber(text)
  c = c and c < 2 ^ 53 and c
  if fence > (c or 0) then
    local hwm = tonumber(redis.call('HGET', KEYS[1], 'hwm')) or 0
    local digits = string.format('%.0f', fence)
    if fence > hwm then
      redis.call('HSET', KEYS[1], 'hwm', digits)
    end
    -- An absent counter stands at the high-water mark: written, a smaller fence would lower it.
    if c or fence > hwm then
      redis.call('SET', counter, digits, 'PX', retention)
    end
  end
end

-- Counters that are level let the next holder's fence be final in one round trip. Raising one is
-- always safe, so it does not matter whose the lock is by now. But nothing depends on it, so the
-- release must not fail if the server refuses.
for _, one in ipairs(behind) do
  local counter, fence, nonce, l, ours = unpack(one)
  answers[l] = revoke(nonce, fence, ours) or answers[l]
  -- A release by token sends -<ms>.<releaser>, which is meant to read as a negative number: it raises no counter.
  pcall(raise_counter, counter, tonumber(fence))
end
return leases > 1 and answers or answers[1]

-- Tells who holds a lock. Changes nothing.
--   KEYS     the lock, its counter
-- Returns one of these answers:
--   - {'FREE', c, w}, with the number of permits at the end if the node stores one
--   - {'HELD', pttl, owner, c, w}
--   - {'SHARED', pttl, holders, c, w, limit, {slot, pttl, owner, ...}} for readers or permits; the
--     list has at most 100 holders
--   - {'FOREIGN', pttl, what, c, w} for another program's key, which counts as held (pttl -1: no
--     expiry)
-- c is the fencing counter, or 0 if there is none. w is the length of the queue, or 0 if the user
-- has no right to queues.
local text = redis.pcall('GET', KEYS[2])
local c = type(text) == 'string' and string.match(text, '^%d+$') and tonumber(text)
c = c and c < 2 ^ 53 and c or 0

local queue = string.gsub(KEYS[2], 'holdfast:fence:', 'holdfast:wait:', 1)
local last = redis.pcall('ZRANGE', queue, -1, -1)[1]
local rank = last and redis.pcall('ZRANK', queue, last)
local w = type(rank) == 'number' and rank + 1 or 0
if w > 0 and string.sub(redis.call('ZRANGE', queue, 0, 0)[1], 1, 4) == 'way:' then
  w = w - 1
end

local kept = redis.pcall('GET', (string.gsub(KEYS[2], 'holdfast:fence:', 'holdfast:limit:', 1)))
local permits = type(kept) == 'string' and tonumber(string.match(kept, '^(%d+):')) or nil

local kind = redis.call('TYPE', KEYS[1]).ok
if kind == 'none' then
  return {'FREE', c, w, permits}
end
local pttl = redis.call('PTTL', KEYS[1])
local summary = kind == 'hash' and redis.pcall('HGET', KEYS[1], 'holders')
local count, limit = string.match(type(summary) == 'string' and summary or '', '^(%d+):(%d+):%d+:%d+:%d*$')
if count then
  local time, fields, listed = redis.call('TIME'), redis.pcall('HGETALL', KEYS[1]), {}
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  for i = 1, #fields, 2 do
    local expiry, slot, owner = string.match(#fields[i] == 32 and fields[i + 1] or '', '^%d+:(%d+):%-?(%d+):(.*)$')
    if expiry and tonumber(expiry) < now_ms then
      count = count - 1
    elseif expiry and #listed < 300 then
      table.insert(listed, tonumber(slot))
      table.insert(listed, expiry - now_ms)
      table.insert(listed, string.sub(owner, 1, 256))
    end
  end
  return {'SHARED', pttl, tonumber(count), c, w, limit ~= '0' and permits or tonumber(limit), listed}
end
if kind ~= 'string' then
  return {'FOREIGN', pttl, 'a ' .. kind, c, w}
end
local nonce, owner = string.match(redis.call('GET', KEYS[1]), '^(%x+):%d+:(.*)$')
if not nonce or #nonce ~= 32 then
  return {'FOREIGN', pttl, 'a string of another program', c, w}
end
return {'HELD', pttl, string.sub(owner, 1, 256), c, w}

-- Reads the key of a lock for administration. The last argument of the script is the node's hash tag.
local tag = ARGV[#ARGV]
-- include peek

-- A reply with more than 64 KiB of text or 1,024 elements would end the client's connection. So each element
-- takes its length plus 64 from `room`.
local room = 62000

-- Returns the number of permits that the node stores for the lock, or 0.
local function permits_of(key)
  local kept = redis.pcall('GET', tag .. 'holdfast:limit:' .. string.sub(key, #tag + 1))
  return type(kept) == 'string' and tonumber(string.match(kept, '^(%d+):')) or 0
end

-- Returns {count, limit, more, holder, ...} for readers or permits (parts/holders.lua), or nil for another hash.
-- A holder is <nonce>:<c>:<pttl>:<slot>:<owner>. The holders are sorted, and `more` is 1 if further ones follow.
-- Without the right to HGETALL, the holders are only counted.
local function holders_of(key, quick, after)
  local summary = peek('HGET', key, 'holders')
  local count, limit = string.match(type(summary) == 'string' and summary or '', '^(%d+):(%d+):%d+:%d+:%d*$')
  if not count then
    return nil
  end
  count = tonumber(count)
  local fields = not (quick and count > 100) and redis.pcall('HGETALL', key) or {}
  local time, live = redis.call('TIME'), {}
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  for i = 1, #fields, 2 do
    local value = #fields[i] == 32 and fields[i] > (after or '') and fields[i + 1] or ''
    local c, expiry, rest = string.match(value, '^(%d+):(%d+):(%-?%d+:.*)$')
    if c and tonumber(expiry) < now_ms then
      count = count - 1
    elseif c and (after or #live <= 100) then
      live[#live + 1] = string.sub(fields[i] .. string.format(':%s:%.0f:', string.sub(c, 1, 20), expiry - now_ms) .. rest, 1, 330)
    end
  end
  table.sort(live)
  local permits = limit ~= '0' and permits_of(key) or 0
  local answer = {count, permits > 0 and permits or tonumber(limit), 0}
  room = room - 3 * 64
  for i, holder in ipairs(live) do
    if after and room < 400 or not after and i > 100 then
      answer[3] = 1
      break
    end
    answer[i + 3], room = holder, room - #holder - 64
  end
  return answer
end

-- Returns the value of the key, and its PTTL (-2: no key, -1: no expiry). The value is the start of a string, the
-- result of holders_of(), or else the key's type as a status.
--   quick   for many keys: long strings are not read, and more than 100 holders are only counted
--   after   lists the holders behind this nonce while there is room; nil: any 100 holders
local function read_key(key, quick, after)
  local pttl, value = redis.call('PTTL', key), ''
  if pttl ~= -2 then
    value = quick and peek('GETRANGE', key, '0', '319') or peek('GET', key)
  end
  if type(value) == 'string' then
    value = #value > 320 and string.sub(value, 1, 320) or value
    room = room - #value - 128
    return value, pttl
  end
  value, room = redis.call('TYPE', key), room - 140
  return value.ok == 'hash' and holders_of(key, quick, after) or value, pttl
end

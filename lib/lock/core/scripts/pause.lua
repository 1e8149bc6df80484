-- Pauses a job, or lets it run again.
--   KEYS     the job's runs
--   ARGV     'pause' or 'resume', retention of the runs (ms), who asks for it
-- Returns 1, or 0 if the job was already in the requested state.
-- A pause is a mark in the far future. A resumed job counts as run up to now, so that schedulers do
-- not catch up on the runs that were due during the pause.
local text = redis.pcall('GET', KEYS[1])
local runs, paused = {}, false
for line in string.gmatch(type(text) == 'string' and text or '', '[^\n]+') do
  if string.match(line, '^%d+:%x*:%d*:%d*:%d*:([^:]*):') == 'paused' then
    paused = true
  else
    runs[#runs + 1] = line
  end
end
if paused == (ARGV[1] == 'pause') then
  return 0
end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local instant, how = 2 ^ 53 - 1, 'paused'
if paused then
  instant, how = math.max(now, tonumber(string.match(runs[1] or '', '^%d+')) or 0), 'resumed'
end
local first = string.format('%.0f:::%.0f::%s:%s', instant, now, how, ARGV[3])
redis.call('SET', KEYS[1], table.concat({first, unpack(runs, 1, 19)}, '\n'), 'PX', ARGV[2])
return 1

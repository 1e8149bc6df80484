-- Records how the run of a job ended, for display only.
--   KEYS     the guard, the lock, the job's runs
--   ARGV     nonce, retention of the runs (ms), how it ended, how long ago (ms)
-- Returns 'NOTED', or 'GONE' if this node has no such run or has already recorded the run's end.
-- include text_of

local nonce, retention, outcome, ago = unpack(ARGV)

local runs, own = {}, false
for line in string.gmatch(text_of(KEYS[3]), '[^\n]+') do
  local head, began, owner = string.match(line, '^(%d+:' .. nonce .. ':%d*:(%d*):)::(.*)$')
  if head then
    local time = redis.call('TIME')
    local now = time[1] * 1000 + math.floor(time[2] / 1000)
    local ended = math.max(now - (tonumber(ago) or 0), tonumber(began) or 0)
    line = string.format('%s%.0f:%s:%s', head, ended, outcome, owner)
    own = true
  end
  runs[#runs + 1] = line
end
if not own then
  return 'GONE'
end
redis.call('SET', KEYS[3], table.concat(runs, '\n'), 'PX', retention)
return 'NOTED'

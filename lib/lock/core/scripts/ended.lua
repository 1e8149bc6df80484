-- Records how the run of a job ended, for display only.
--   KEYS     the guard, the lock, the job's runs
--   ARGV     nonce, retention of the runs (ms), how it ended
-- Returns 'NOTED', or 'GONE' if this node has no such run or has already recorded the run's end.
-- include text_of

local runs, own = {}, false
for line in string.gmatch(text_of(KEYS[3]), '[^\n]+') do
  local head, owner = string.match(line, '^(%d+:' .. ARGV[1] .. ':%d*:%d*:)::(.*)$')
  if head then
    local time = redis.call('TIME')
    local now = time[1] * 1000 + math.floor(time[2] / 1000)
    line = string.format('%s%.0f:%s:%s', head, now, ARGV[3], owner)
    own = true
  end
  runs[#runs + 1] = line
end
if not own then
  return 'GONE'
end
redis.call('SET', KEYS[3], table.concat(runs, '\n'), 'PX', ARGV[2])
return 'NOTED'

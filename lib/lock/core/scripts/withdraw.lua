-- Releases the lock of an attempt that did not start its job, and takes back its mark.
--   KEYS     the guard, the lock, the job's runs
--   ARGV     nonce, retention of the runs (ms)
-- Answers as release does.
-- include text_of

local nonce = ARGV[1]

-- The lock is deleted first: a server that is out of memory allows DEL, and then allows the
-- script's later writes.
local answer = -1
if string.sub(text_of(KEYS[2]), 1, #nonce + 1) == nonce .. ':' then
  redis.call('DEL', KEYS[2])
else
  answer = redis.call('TYPE', KEYS[2]).ok == 'none' and 'ABSENT' or 'FOREIGN'
end

-- Only this attempt's mark is removed, because the other marks stand for real runs.
local runs, own = {}, false
for line in string.gmatch(text_of(KEYS[3]), '[^\n]+') do
  if string.match(line, '^%d+:(%x*):') == nonce then
    own = true
  else
    runs[#runs + 1] = line
  end
end
if own and #runs == 0 then
  redis.call('DEL', KEYS[3])
elseif own then
  redis.call('SET', KEYS[3], table.concat(runs, '\n'), 'PX', ARGV[2])
end
return answer

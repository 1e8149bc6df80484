-- Keeps new readers from locks, for a caller that wants them exclusively and cannot wait in their queues.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     for how long (ms)
for n = 3, #KEYS, 2 do
  local wanted = string.gsub(KEYS[n], 'holdfast:fence:', 'holdfast:wanted:', 1)
  if redis.call('PTTL', wanted) < tonumber(ARGV[1]) then
    redis.call('SET', wanted, '1', 'PX', ARGV[1])
  end
end
return 'OK'

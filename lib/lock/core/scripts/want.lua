-- Keeps new readers and permits from locks, for a writer that has no place in their queues.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     for how long (ms); 0 lets them in again
for n = 3, #KEYS, 2 do
  local wanted = string.gsub(KEYS[n], 'holdfast:fence:', 'holdfast:wanted:', 1)
  if ARGV[1] == '0' then
    redis.call('DEL', wanted)
  elseif redis.call('PTTL', wanted) < tonumber(ARGV[1]) then
    redis.call('SET', wanted, '1', 'PX', ARGV[1])
  end
end
return 'OK'

-- Blocks new readers and permits on behalf of a writer that has no place in the locks' queues.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     the duration (ms); 0 lifts the block
for n = 3, #KEYS, 2 do
  local wanted = string.gsub(KEYS[n], 'holdfast:fence:', 'holdfast:wanted:', 1)
  if ARGV[1] == '0' then
    redis.call('DEL', wanted)
  elseif redis.call('PTTL', wanted) < tonumber(ARGV[1]) then
    redis.call('SET', wanted, '1', 'PX', ARGV[1])
  end
end
return 'OK'

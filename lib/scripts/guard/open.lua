-- Opens a node whose quarantine is over, so that it grants locks again. admit.lua explains the fields of the guard.
--
-- KEYS  the guard
-- ARGV  run_id       the server's, as for admit.lua
--       fingerprint  describes the client's configuration
--       seen_till    the end of the quarantine, as admit.lua has answered it
--       new_floor    the largest fencing counter that the nodes have reported, or the client's time in µs if later
--       young_ms     for how long other nodes must not rely on this one's largest counter, or 0
--
-- Returns one of these answers:
--   {'STATE', pass, left_ms, largest_counter, young, now, config, till, cause}
--       The fields are those of admit.lua. This is also the answer if the node was already open, must still wait, or
--       is in a later quarantine. In the last two cases the pass is ''.
--   {'MISMATCH', fingerprint}  The node has this other configuration.
--   {'SHUT'}                   The server has restarted or lost its data, so admit.lua must run again.

-- A request for a lock must carry the node's current pass. In quarantine the node has this one, which matches none.
local NO_PASS = ''
local NO_CAUSE = ''  -- An open node has no cause of a quarantine.

local guard_key = KEYS[1]
local run_id, fingerprint, seen_till = ARGV[1], ARGV[2], ARGV[3]
local new_floor, young_ms = tonumber(ARGV[4]), tonumber(ARGV[5])

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_us = seconds * 1000000 + microseconds
local now_ms = math.floor(now_us / 1000)

local admitted_id, installed_fingerprint, pass, till, too_new_till, largest_counter, fence_floor, config, cause =
  unpack(redis.call('HMGET', guard_key,
                    'run_id', 'fingerprint', 'pass', 'till', 'young', 'hwm', 'floor', 'config', 'cause'))
admitted_id = admitted_id or ''
pass = pass or NO_PASS
till = tonumber(till) or 0
too_new_till = tonumber(too_new_till) or 0
largest_counter = tonumber(largest_counter) or 0
fence_floor = tonumber(fence_floor) or 0

-- A promoted replica has the ID "run_id:offset". Without replicas of its own, it loses that suffix after a while, but
-- is still the same server.
local is_same_server = admitted_id == run_id or string.sub(admitted_id, 1, #run_id + 1) == run_id .. ':'
if not is_same_server then
  return {'SHUT'}
end
if installed_fingerprint ~= fingerprint then
  return {'MISMATCH', installed_fingerprint}
end

-- The client worked out new_floor for the quarantine that ends at seen_till. A later quarantine may mean that larger
-- counters were lost, so it is not ended here.
local till_text = string.format('%.0f', till)
local is_same_quarantine = seen_till == till_text
if pass == NO_PASS and now_ms >= till and is_same_quarantine then
  -- Counters that all nodes have lost were times in µs. If either the server's or the client's clock is right, they are
  -- below the floor.
  fence_floor = math.max(fence_floor, new_floor, now_us)
  largest_counter = math.max(largest_counter, fence_floor)
  pass = string.format('%.0f', now_us)
  too_new_till = 0
  if young_ms > 0 then
    too_new_till = now_ms + young_ms
  end
  -- include write_guard
  --   brings: write_guard()
  write_guard('pass', pass,
              'young', string.format('%.0f', too_new_till),
              'hwm', string.format('%.0f', largest_counter),
              'floor', string.format('%.0f', fence_floor),
              'cause', NO_CAUSE)
end

local is_open = pass ~= NO_PASS
if is_open or not cause then
  cause = NO_CAUSE
end
local young = '0'  -- '1' while other nodes must not rely on this one's largest counter.
if is_open and now_ms < too_new_till then
  young = '1'
end
local left_ms = math.max(till - now_ms, 0)
return {'STATE', pass, left_ms, largest_counter, young, now_ms, config, till_text, cause}

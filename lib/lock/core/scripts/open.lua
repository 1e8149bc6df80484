-- Opens a node whose quarantine is over, so that the node grants locks again.
--   KEYS     the guard
--   ARGV     run_id, fingerprint, till (as admit answered it), floor (the largest counter that it may
--            have forgotten), young (ms for which it has no history yet; 0: it has one)
-- Returns one of these answers:
--   - STATE as in admit.lua, up to `cause`, even if the node was already open, must still wait, or
--     was shut again.
--   - {'MISMATCH', fingerprint}: the node has another configuration.
--   - {'SHUT'}: the node restarted or lost its data since admit.lua ran, so admit.lua must run
--     again.
local run_id, fingerprint = ARGV[1], ARGV[2]
local seen_till, given, young_ms = ARGV[3], tonumber(ARGV[4]), tonumber(ARGV[5])

local time = redis.call('TIME')
local now_us = time[1] * 1000000 + time[2]
local now = math.floor(now_us / 1000)

local guard = redis.call('HMGET', KEYS[1], 'run_id', 'fingerprint', 'pass', 'till', 'young', 'hwm',
                         'floor', 'config', 'cause')
local pass, till, young = guard[3] or '', tonumber(guard[4]) or 0, tonumber(guard[5]) or 0
local hwm, floor = tonumber(guard[6]) or 0, tonumber(guard[7]) or 0
-- A master without replicas drops the suffix of run_id:offset after a while, but is the same
-- server.
local known = guard[1] or ''
if known ~= run_id and string.sub(known, 1, #run_id + 1) ~= run_id .. ':' then
  return {'SHUT'}
end
if guard[2] ~= fingerprint then
  return {'MISMATCH', guard[2]}
end

-- A floor is valid for only one quarantine, because counters may grow before the next quarantine.
if pass == '' and now >= till and seen_till == string.format('%.0f', till) then
  floor = math.max(floor, given)
  hwm = math.max(hwm, floor)
  pass = string.format('%.0f', now_us)
  young = young_ms > 0 and now + young_ms or 0
  redis.call('HSET', KEYS[1], 'pass', pass, 'young', string.format('%.0f', young),
             'hwm', string.format('%.0f', hwm), 'floor', string.format('%.0f', floor), 'cause', '')
end
local is_young = pass ~= '' and now < young
return {'STATE', pass, math.max(till - now, 0), hwm, is_young and '1' or '0', now, guard[8],
        string.format('%.0f', till), pass == '' and guard[9] or ''}

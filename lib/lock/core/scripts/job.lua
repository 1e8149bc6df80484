-- Reads a job. With arguments, it first replaces the job's marks and record, if neither has changed.
--   KEYS     the guard, the lock, the job's marks (fire.lua), the job's record (jobs/job_state.h)
--   ARGV     nothing, or: the marks and the record as they were read, their new texts, retention (ms)
-- Returns {value, pttl, marks, record, now, pass, till, lost}: the lock (parts/read_key.lua), both texts,
-- the node's Unix time (ms), two fields of the guard, and the limit of J3 for a scheduler, whose `apart` is 0.
-- include read_key
-- include lost_marks
-- include text_of

local function store(key, text)
  if text == '' then
    redis.call('DEL', key)
  else
    redis.call('SET', key, text, 'PX', ARGV[5])
  end
  return text
end

local marks, record = string.sub(text_of(KEYS[3]), 1, 24000), string.sub(text_of(KEYS[4]), 1, 24000)
if #ARGV > 5 and marks == ARGV[1] and record == ARGV[2] then
  -- Either write may be refused. J9: a paused record without a pause line would count as resumed, so a new pause
  -- line comes first. Otherwise the record does, because the new marks say that it has imported them.
  local pause = '^%d+::%d*:%d*::paused:'
  if string.find(ARGV[3], pause) and not string.find(marks, pause) then
    marks = store(KEYS[3], ARGV[3])
    record = store(KEYS[4], ARGV[4])
  else
    record = store(KEYS[4], ARGV[4])
    marks = store(KEYS[3], ARGV[3])
  end
end

local time = redis.call('TIME')
local now = time[1] * 1000 + math.floor(time[2] / 1000)
local guard = redis.call('HMGET', KEYS[1], 'pass', 'till', 'lost')
local value, pttl = read_key(KEYS[2], false, 'z')  -- No nonce follows 'z', so no readers are listed.
return {value, pttl, marks, record, string.format('%.0f', now), guard[1] or '', guard[2] or '',
        string.format('%.0f', forgot_up_to(guard[2], guard[3], 0))}

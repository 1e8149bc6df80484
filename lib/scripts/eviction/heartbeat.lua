-- Protects the schedulers' heartbeats. heartbeat.lua lists KEYS and ARGV.
--
-- Wraps: heartbeat

-- The parameter may replace the global `redis` with one that shows evicted keys (parts/view_shadows.lua).
local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
local heartbeats_key = KEYS[1]
local wants_to_write = #ARGV > 2
-- include run_on_job_keys
--   brings: run_on_job_keys()

-- Most heartbeats change only one time, but a shadow can only be written as a whole. So its times may lag (E12).
-- Returns whether the shadow differs from the key only in times, and in each by less than MAX_LAG_MS.
local function is_close_enough(shadow, text, expiry_ms)
  local MAX_LAG_MS = 7500  -- One heartbeat of each scheduler may be missing, but not two.
  if #shadow.value ~= #text or math.abs(expiry_ms - shadow.expiry_ms) >= MAX_LAG_MS then
    return false
  end
  local line_start = 1
  while line_start <= #text do
    local line_end = string.find(text, '\n', line_start, true) or #text
    local line = string.sub(text, line_start, line_end)
    local copy = string.sub(shadow.value, line_start, line_end)
    if line ~= copy then
      local written_at, fields = string.match(line, '^(%d+)(\t.*)$')
      local copy_written_at, copy_fields = string.match(copy, '^(%d+)(\t.*)$')
      if not fields or fields ~= copy_fields or math.abs(written_at - copy_written_at) >= MAX_LAG_MS then
        return false
      end
    end
    line_start = line_end + 1
  end
  return true
end

local keys = {job_keys = {heartbeats_key}, is_close_enough = is_close_enough}
return run_on_job_keys(keys, wants_to_write)

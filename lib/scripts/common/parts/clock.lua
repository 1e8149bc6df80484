-- Defines: read_clock_ms()

-- Returns the server's Unix time.
local function read_clock_ms()
  local time = redis.call('TIME')
  local seconds, microseconds = time[1], time[2]
  return seconds * 1000 + math.floor(microseconds / 1000)
end

-- Reads the heartbeats of all schedulers. If the caller sends its own, the script first stores that one (J14).
--
-- KEYS  the heartbeats: a line for each scheduler, the latest first. Tabs separate the line's time in Unix ms, the
--       scheduler's ID, and further fields (jobs/job_state.h).
-- ARGV  only to write: own_line      the caller's heartbeat, whose time this node replaces with its own
--                      retention_ms  how long the heartbeats are kept
--       always last:   this node's hash tag, which is not used
--
-- Returns {heartbeats, now}: the text after this call, and this node's Unix time in ms, as text.

local MAX_TEXT_LENGTH = 60000  -- The text must fit into one reply.
-- A scheduler counts as gone after a minute without a heartbeat. Its line is then kept only if it lies within the first
-- 8000 bytes. That keeps the text short, since each heartbeat rewrites all of it.
local GONE_AFTER_MS = 60000
local MAX_OFFSET_IF_GONE = 8000

local heartbeats_key = KEYS[1]
local own_line, retention_ms = ARGV[1], ARGV[2]
local wants_to_write = #ARGV > 2

-- include read_any_type
--   brings: read_any_type()
-- include text_of
--   brings: text_of()

local time = redis.call('TIME')
local seconds, microseconds = time[1], time[2]
local now_ms = seconds * 1000 + math.floor(microseconds / 1000)
local now_text = string.format('%.0f', now_ms)

local heartbeats = string.sub(text_of(heartbeats_key), 1, MAX_TEXT_LENGTH)

if wants_to_write then
  local own_id, further_fields = string.match(own_line, '^%d+\t([^\t]*)(.*)$')
  local new_line = now_text .. '\t' .. own_id .. further_fields
  local lines = {new_line}
  local length = #new_line  -- The bytes up to the end of the current line, including those of dropped lines.
  for line in string.gmatch(heartbeats, '[^\n]+') do
    length = length + #line + 1
    local written_at, id = string.match(line, '^(%d+)\t([^\t]*)')
    if written_at and id ~= own_id then
      local max_length = MAX_TEXT_LENGTH
      if now_ms - written_at >= GONE_AFTER_MS then
        max_length = MAX_OFFSET_IF_GONE
      end
      if length < max_length then
        lines[#lines + 1] = line
      end
    end
  end
  heartbeats = table.concat(lines, '\n')
  redis.call('SET', heartbeats_key, heartbeats, 'PX', retention_ms)
end
return {heartbeats, now_text}

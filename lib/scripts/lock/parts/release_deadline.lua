-- A worker that has taken a lock over shares its nonce with the next worker. So a release that arrives late could
-- delete the lock under that one. Such a release has a further last argument, "before:<deadline in Unix ms>", which
-- this part removes from ARGV (T4).
--
-- Defines: is_past_deadline

local is_past_deadline = false
local release_deadline_ms = string.match(ARGV[#ARGV], '^before:(%d+)$')
if release_deadline_ms then
  table.remove(ARGV)
  -- include clock
  --   brings: read_clock_ms()
  is_past_deadline = read_clock_ms() > tonumber(release_deadline_ms)
end

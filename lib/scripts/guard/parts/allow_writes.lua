-- Takes:   guard_key
-- Defines: allow_writes_when_full()

-- A server whose memory is full refuses writes that need memory, unless the script has written before. It allows DEL,
-- so this function deletes a key that never exists.
local function allow_writes_when_full()
  redis.pcall('DEL', guard_key .. ':none')
end

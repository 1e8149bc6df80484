-- Defines: extend_key()

-- Makes `key` last for at least ttl_ms. It writes even if the key lasts long enough: a master that has been replaced
-- shows that only by refusing writes, and must confirm no lock (rule 6).
local function extend_key(key, ttl_ms)
  local left_ms = redis.call('PTTL', key)
  if left_ms > ttl_ms + 0 then
    -- PEXPIRE reads the clock no earlier than PTTL, so this never shortens the key, and needs no margin.
    ttl_ms = string.format('%.0f', left_ms)
  end
  redis.call('PEXPIRE', key, ttl_ms)
end

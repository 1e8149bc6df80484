-- Defines: is_limit_recent()

-- Returns whether the stored number of permits (parts/store_limit.lua) equals limit_text, and is at most a minute old.
-- A release need not store it again then. An older one must be rewritten, so that it does not expire.
local function is_limit_recent(limit_record, limit_text, now_ms)
  local MINUTE_MS = 60000
  local limit, since_ms = string.match(type(limit_record) == 'string' and limit_record or '', '^(%d+):(%d+)$')
  return limit == limit_text and now_ms <= since_ms + MINUTE_MS
end

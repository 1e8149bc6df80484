-- Takes:   NONCE_LENGTH, lock_key
-- Defines: NOT_SHARED, describe_holder()

local NOT_SHARED = -1  -- Stands for `count` and `limit` of a lock that has neither readers nor permits.

-- Returns {owner, fence, count, limit, kept} for a BUSY answer (parts/refusal.lua). `value` is GET's reply for the
-- lock's key: a string, an error for a key of another type, or nil or false for a missing key.
local function describe_holder(value)
  local COUNTER_BOUND = 2 ^ 53  -- Lua's numbers are exact below it.
  local MAX_OWNER_LENGTH = 256
  local holder = {owner = '', fence = 0, count = NOT_SHARED, limit = NOT_SHARED}
  if not value then
    holder.count = 0
  elseif type(value) == 'string' then
    local nonce, fence_text, owner = string.match(value, '^(%x+):(%d+):(.*)$')
    local fence = nonce and #nonce == NONCE_LENGTH and fence_text + 0
    if fence and fence < COUNTER_BOUND then
      holder.owner = string.sub(owner, 1, MAX_OWNER_LENGTH)
      holder.fence = fence
      -- include kept_nonce
      --   brings: is_kept_nonce()
      holder.kept = is_kept_nonce(nonce) and 1 or nil
    end
  else
    local summary = redis.pcall('HGET', lock_key, 'holders')  -- It begins with "count:limit:" (parts/holders.lua).
    if type(summary) == 'string' then
      local count, limit = string.match(summary, '^(%d+):(%d+):')
      holder.count = tonumber(count) or NOT_SHARED
      holder.limit = tonumber(limit) or NOT_SHARED
    end
  end
  return holder
end

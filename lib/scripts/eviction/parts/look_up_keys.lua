-- Finds the shadows of keys, and the content of those keys that the server has evicted (E3).
--
-- Takes:   guard_key, STRING_SHADOW, BLOCKER_SHADOW, LOCK_TABLE, JOB_TABLE, open_table(), find_shadow(),
--          read_clock_ms()
-- Defines: NONCE_LENGTH, PTTL_NO_KEY, is_marked(), look_up_keys()

-- include nonce_mark
--   brings: NONCE_MARK, is_marked()

local NONCE_LENGTH = 32
local PTTL_NO_KEY = -2  -- What PTTL answers for a missing key.

-- Looks up the shadows of some keys. `keys` has three optional lists: `locks`, `limits` and `job_keys`. It may also
-- have a function is_close_enough(shadow, value, expiry_ms), which says whether a shadow that differs may stay (E12).
-- Returns a list with a lookup for each key, locks first. It is empty if the guard has no shadows. A lookup's members:
--   key
--   kind                 'lock', 'limit' or 'job'
--   shadow_table, field  the table and the bucket of the key's shadow
--   shadow               see find_shadow()
--   has_pages            whether further shadows list the lock's holders (parts/holder_pages.lua)
--   is_close_enough      that of `keys`, if the key has a shadow
--   lost                 only if the key was evicted: {left_ms, text} for a string, or {left_ms, hash} with fields and
--                        values in turn
local function look_up_keys(keys)
  local lookups, is_listed, missing = {}, {}, {}

  local function add_lookups(shadows, kind, keys_of_kind)
    for i = 1, #keys_of_kind do
      local key = keys_of_kind[i]
      -- Most locks need no limit. So an error in reading it, as while a cluster moves the slot, is left to the script.
      local is_unreadable_limit = kind == 'limit' and type(redis.pcall('GET', key)) == 'table'
      if not is_listed[key] and not is_unreadable_limit then
        is_listed[key] = true
        local shadow, field = find_shadow(shadows, key)
        local lookup = {key = key, kind = kind, shadow_table = shadows, field = field, shadow = shadow}
        lookups[#lookups + 1] = lookup
        if shadow then
          lookup.has_pages = shadow.type == BLOCKER_SHADOW and shadow.value ~= ''
          lookup.is_close_enough = keys.is_close_enough
          if redis.call('PTTL', key) == PTTL_NO_KEY then
            missing[#missing + 1] = lookup
          end
        end
      end
    end
  end

  local lock_keys, limit_keys, job_keys = keys.locks or {}, keys.limits or {}, keys.job_keys or {}
  local lock_table = #lock_keys + #limit_keys > 0 and open_table(LOCK_TABLE)
  -- Without shadows, this reads no key that the script may not have declared.
  if lock_table then
    add_lookups(lock_table, 'lock', lock_keys)
    add_lookups(lock_table, 'limit', limit_keys)
  end
  local job_table = #job_keys > 0 and open_table(JOB_TABLE)
  if job_table then
    add_lookups(job_table, 'job', job_keys)
  end

  if #missing > 0 then
    -- Redis pays for each function definition in each call, and most calls find all their keys.
    -- include lost_content
    --   brings: lost_content()
    local now_ms = read_clock_ms()
    for _, lookup in ipairs(missing) do
      lookup.lost = lost_content(lookup, now_ms)
    end
  end
  return lookups
end

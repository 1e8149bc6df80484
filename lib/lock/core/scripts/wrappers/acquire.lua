-- Protects single exclusive locks from eviction while they are taken. acquire.lua lists KEYS and ARGV.
--
-- Wraps: acquire

local function run_script(redis)
  -- include the script
end

local guard_key = KEYS[1]
-- include clock
--   brings: read_clock_ms()
-- include shadow_format
--   brings: LOCK_TABLE, JOB_TABLE, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, open_table(), parse_shadow()
-- include shadow_table
--   brings: load_buckets(), format_shadow(), replace_shadow(), save_table()

local shadows = open_table(LOCK_TABLE)
if not shadows then
  return run_script(redis)
end

local lock_keys = {}
for attempt = 1, (#KEYS - 1) / 2 do
  lock_keys[attempt] = KEYS[2 * attempt]
end
local fields = load_buckets(shadows, lock_keys)

local may_have_shadow = false
for attempt = 1, #lock_keys do
  may_have_shadow = may_have_shadow or string.find(shadows.buckets[fields[attempt]], lock_keys[attempt], 1, true)
end
if may_have_shadow then
  -- include run_protected
  --   brings: run_protected()
  return run_protected({locks = lock_keys})
end

-- Shortcut for the usual call, whose locks have no shadows: only the granted ones need one (E10). If the script fails,
-- the client undoes all its grants.
local result = run_script(redis)
local answers = result
if #lock_keys == 1 then
  answers = {result}
end

local nonce, ttl_ms, owner = ARGV[1], ARGV[2], ARGV[7]
local next_argument = 8
local now_ms = read_clock_ms()
local expiry_ms = now_ms + ttl_ms
for attempt = 1, #lock_keys do
  local lock_key, fence = lock_keys[attempt], answers[attempt]
  if type(fence) == 'number' then
    local value = nonce .. string.format(':%.0f:', fence) .. owner
    replace_shadow(shadows, fields[attempt], lock_key, format_shadow(lock_key, expiry_ms, STRING_SHADOW, value), now_ms)
  end
  nonce = ARGV[next_argument]
  next_argument = next_argument + 2
end
save_table(shadows)
return result

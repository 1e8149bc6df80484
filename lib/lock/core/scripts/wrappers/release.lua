-- Protects exclusive locks from eviction until they are released. release.lua lists KEYS and ARGV.
--
-- Wraps: release

local function run_script(redis)
  -- include the script
end

local guard_key = KEYS[1]
-- include count_locks
--   brings: lock_count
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
for i = 1, lock_count do
  lock_keys[i] = KEYS[2 * i]
end

local lease_count = #ARGV - 1 - lock_count
local is_usual = lease_count == lock_count
if is_usual then
  local values = redis.call('MGET', unpack(lock_keys))
  for i = 1, lock_count do
    is_usual = is_usual and values[i]
  end
end
if not is_usual then
  -- include run_protected
  --   brings: run_protected()
  return run_protected({locks = lock_keys})
end

-- Shortcut for the usual call, whose leases have one lock each, and whose locks all exist: only the shadows of the
-- released ones change (E10). If the script fails, the client repeats it.
local RELEASED = -1  -- An answer of release.lua.
local LONG_AGO = 0   -- In place of the time, which saves reading the clock. No shadow then counts as expired.

local fields = load_buckets(shadows, lock_keys)
local result = run_script(redis)
local answers = result
if lease_count == 1 then
  answers = {result}
end
for i = 1, lock_count do
  if answers[i] == RELEASED then
    replace_shadow(shadows, fields[i], lock_keys[i], '', LONG_AGO)
  end
end
save_table(shadows)
return result

-- Protects the locks of readers and permits while they are released. parts/share_call.lua lists KEYS and ARGV.
--
-- Wraps: share_release

local guard_key = KEYS[1]
-- include bucket_field
--   brings: HASH_DIGITS, LOCK_BUCKET_FORMAT, bucket_field()

-- include is_single_share
--   brings: is_single_share
local has_fence = ARGV[#ARGV] ~= '0'  -- An attempt has none, and rarely has anything to release.
if is_single_share and has_fence then
  -- include release_usual_share
  --   brings: release_usual_share()
  -- include shadow_usual_share
  --   brings: shadow_usual_share()
  local COUNT_CHANGE = -1
  local answer = shadow_usual_share(release_usual_share, COUNT_CHANGE)
  if answer then
    return answer
  end
  KEYS.has_tried_shortcut = true
end

local function run_script(redis)
  -- include WRAPPED_SCRIPT
end

-- include run_on_shares
--   brings: run_on_shares()
return run_on_shares()

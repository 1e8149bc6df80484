-- Restores evicted keys before a script runs (E3).
--
-- Takes:   guard_key, STRING_SHADOW, BLOCKER_SHADOW, bucket_field(), parse_shadow(), read_clock_ms()
-- Defines: restore_keys()

-- include look_up_keys
--   brings: look_up_keys()

-- Completes the lookups (parts/look_up_keys.lua), and writes those of their keys that are lost.
local function restore_keys(lookups)
  look_up_keys(lookups)
  for _, lookup in ipairs(lookups) do
    local key, lost = lookup.key, lookup.lost
    if lost then
      -- DEL comes first: a server whose memory is full allows it, and then allows the script's further writes.
      redis.call('DEL', key)
      if lost.text then
        redis.call('SET', key, lost.text, 'PX', lost.left_ms)
      else
        -- This call only tests the ACL permission for PEXPIRE. A refusal after HSET would leave a key without TTL.
        redis.call('PEXPIRE', key, lost.left_ms)
        redis.call('HSET', key, unpack(lost.hash))
        redis.call('PEXPIRE', key, lost.left_ms)
      end
    end
  end
end

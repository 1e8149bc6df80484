-- Checks whether a proposed fence, which is a client's time in µs, is more than the client's maxTtl ahead. It then
-- counts as the server's time. So a fence that the server loses is in the past by the end of the quarantine (rule 3).
--
-- Takes:   guard_key, now_us, proposed
-- Defines: is_too_far_ahead

local is_too_far_ahead = false
do
  local SHORTEST_MAX_TTL_US = 10000  -- The client's kShortestTtl. Most proposals are nearer, which saves the read.
  if proposed > now_us + SHORTEST_MAX_TTL_US then
    -- The client's pass proves that the fingerprint is its own. The field `max_ttl` may be longer, as after a failover.
    local fingerprint = redis.call('HMGET', guard_key, 'fingerprint')[1] or ''
    local max_ttl_ms = string.match(fingerprint, ' max_ttl=(%d+)') or 0
    is_too_far_ahead = proposed > now_us + max_ttl_ms * 1000
  end
end

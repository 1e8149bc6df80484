-- Checks whether a proposed fence, which is a client's time in µs, is more than the client's maxTtl ahead. It then
-- counts as the server's time. So a fence that the server loses is in the past by the end of the quarantine (rule 3).
--
-- Takes:   guard_key, now_us, proposed, ttl_ms
-- Defines: is_too_far_ahead

local is_too_far_ahead = false
-- The TTL of the grant is at most maxTtl, which saves the read for nearly all proposals.
if proposed > now_us and proposed > now_us + ttl_ms * 1000 then
  -- The client's pass proves that the fingerprint is its own. The field `max_ttl` may be longer, as after a failover.
  local fingerprint = redis.call('HMGET', guard_key, 'fingerprint')[1] or ''
  local max_ttl_ms = string.match(fingerprint, ' max_ttl=(%d+)') or ttl_ms
  is_too_far_ahead = proposed > now_us + max_ttl_ms * 1000
end

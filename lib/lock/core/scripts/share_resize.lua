-- Sets the number of permits of a lock to the limit of the lease. Holders keep their permits.
-- Returns 'RESIZED'. SHUT and LATE are as in extend.
-- include node
-- include share_call

return each_lease(function(lease)
  if now_ms > deadline then
    return {'LATE', now_ms}
  end
  if redis.call('HGET', KEYS[1], 'config') ~= config then
    return {'SHUT'}
  end
  -- S6: until the deadline, other nodes may still grant permits by the old number. The extra 5 s
  -- allow for holders that know this node's clock only roughly.
  write_limit(lease.limit, deadline + 5000)
  if open then
    pcall(hand_over, lease.hint, retention)
  end
  return 'RESIZED'
end)

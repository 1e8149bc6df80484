-- All scripts for readers and permits, and repair, take the same keys and arguments.
--   KEYS     the guard, then for each lock: the lock, its counter
--   ARGV     ttl (ms), deadline (this node's Unix time in ms), pass ('': the node does not vote), config,
--            retention of the counters (ms), owner, the number of locks of each lease; then for each lease: nonce,
--            hint, limit (0: a reader), slot, its place without the nonce ('': none), a time, for each lock its fence
-- include hand_over

local ttl, deadline, pass, config, retention, owner, names = unpack(ARGV, 1, 7)
ttl, deadline, names = ttl + 0, deadline + 0, names + 0
local open = pass ~= '' and guard[1] == pass

-- Calls `answer(lease)` for each lease, as if it came alone. Returns the answer, or of several an array.
local function each_lease(answer)
  local answers = {}
  for at = 8, #ARGV, 6 + names do
    local nonce, hint, limit, slot, place, when = unpack(ARGV, at, at + 5)
    answers[#answers + 1] = answer({
      nonce = nonce, hint = hint, limit = limit + 0, slot = slot + 0, time = when,
      place = place ~= '' and nonce .. place, locks = names * #answers, fences = at + 5})
  end
  return answers[2] and answers or answers[1]
end

-- Returns an error if the ACL would stop the script in the middle of a change of holders, or let the user add a holder
-- but not remove it. Servers before Redis 7.0 do not tell.
local function lacks_rights()
  local may = redis.acl_check_cmd
  if may and not (may('HDEL', lock, 'holders') and may('HGETALL', lock)) then
    return {err = 'ERR ACL failure in script: shared locks and permits need the rights +hdel and +hgetall'}
  end
  if may and not (may('HSET', lock, 'holders', '') and may('PEXPIRE', lock, '1')) then
    return {err = 'ERR ACL failure in script: locks need the ACL permissions +hset and +pexpire'}
  end
end

-- The node keeps the number of permits for a week after their last use.
local function write_limit(limit, since)
  known.limit = string.format('%d:%.0f', limit, since)
  redis.call('SET', tag .. 'holdfast:limit:' .. name, known.limit, 'PX', '604800000')
end

-- S6: the holder of a permit knows that a quorum had its limit at `lease.time`. The later word counts.
local function confirm_limit(lease)
  read_limit()
  local limit, since = string.match(known.limit, '^(%d+):(%d+)$')
  -- The holder's idea of this node's clock may have drifted. The time from its request to the deadline has not.
  local told = math.max(lease.time - math.max(deadline - now_ms, 0), 0)
  -- A permit that was taken over by its token knows neither the limit nor the time.
  local number = lease.limit > 0 and lease.limit or holders().limit
  if tonumber(limit) == number then
    write_limit(number, math.max(since, told))
  elseif number > 0 and (not limit or told > tonumber(since)) then
    write_limit(number, told)
  end
end

-- Returns the counter and the owner if `nonce` holds the lock exclusively, as it does before a downgrade.
local function exclusive_grant(nonce)
  local held = peek('GET', lock)
  return string.match(type(held) == 'string' and held or '', '^' .. nonce .. ':(%d+):(.*)$')
end

-- Queues and answers a caller that does not get the lock at once. The answer is
--   {'BUSY', left_ms, owner, fence, lock_position, queue_position, queue_length, holder_count, limit, now_us, kept}
--
--   left_ms              when it is worth asking again, usually when the lock expires. -1 if it never does.
--   owner, fence         of an exclusive holder. '' and 0 in all other cases, as for the key of another program.
--   lock_position        which of the attempt's locks is busy, from 1
--   queue_position       of the caller among the waiters, from 1. 0 if the caller is not in the queue.
--   queue_length         the number of waiters. 0 if the caller is not in the queue.
--   holder_count, limit  of readers (limit 0) or permits, else -1. holder_count is 0 for a lock that is free, but
--                        not for this caller.
--   now_us               this server's time
--   kept                 1 if the holder has requested the lock with `keep_for`. Otherwise the field is missing.
--
-- Takes:   guard_key, now_us, hash_tag, queue_key, numsub_command, is_pause(), is_listening(), extend_queue_ttl()
-- Defines: enqueue(), busy_answer()

-- Raises the server's error if scripts may not run this command, which must change nothing. Redis 7 can be asked, and
-- other servers must try it.
local function require_command(...)
  local _, is_allowed = pcall(redis.acl_check_cmd, ...)
  if is_allowed ~= true then
    redis.call(...)
  end
end

-- Adds the caller's entry to the queue, and refreshes the key that shows its client to be alive. The caller will ask
-- again in `left_ms`. If the server refuses a command that handovers need, this fails, and the caller polls (Q6).
local function enqueue(entry, ticket, client, owner, left_ms)
  local PRESENCE_TTL_MS, WAITS_KEY_TTL_MS = '5000', '600000'
  redis.call('SET', hash_tag .. 'holdfast:client:' .. client, owner, 'PX', PRESENCE_TTL_MS)
  local unused_channel = hash_tag .. 'holdfast:to:nobody'
  redis.call('PUBSUB', numsub_command, unused_channel)  -- Some servers forbid it in scripts, whatever the ACL says.
  require_command(hash_tag == '' and 'PUBLISH' or 'SPUBLISH', unused_channel, '')
  require_command('ZREM', queue_key, '')
  redis.call('ZADD', queue_key, ticket, entry)
  extend_queue_ttl(left_ms)
  redis.call('SET', guard_key .. ':waits', '1', 'PX', WAITS_KEY_TTL_MS)  -- Makes other scripts look for queues.
end

-- The entries of dead clients would pile up while one holder keeps the lock. Removes those just ahead of the entry at
-- `rank`, and returns its new rank.
local function drop_dead_entries_before(rank)
  local MAX_DROPPED_ENTRIES = 100
  local lowest_rank = math.max(rank - MAX_DROPPED_ENTRIES, 0)
  while rank > lowest_rank do
    local entry_ahead = redis.call('ZRANGE', queue_key, rank - 1, rank - 1)[1]
    local client = string.match(entry_ahead, '^%x+:(%x+):')
    local lacks_presence_key = client and not redis.call('GET', hash_tag .. 'holdfast:client:' .. client)
    local is_dead = lacks_presence_key and is_listening(client) == false
    if not is_dead then
      break
    end
    redis.call('ZREM', queue_key, entry_ahead)
    rank = rank - 1
  end
  return rank
end

-- Returns queue_position and queue_length for the entry at `rank`.
local function measure_queue(entry, rank)
  local pause_count = 0
  if rank > 0 and is_pause(redis.call('ZRANGE', queue_key, '0', '0')[1]) then
    pause_count = 1
  end
  local last_entry = redis.call('ZRANGE', queue_key, '-1', '-1')[1]
  local last_rank = rank
  if last_entry ~= entry then
    last_rank = redis.call('ZRANK', queue_key, last_entry)
  end
  return rank + 1 - pause_count, last_rank + 1 - pause_count
end

-- Returns the BUSY answer. If the caller has a queue `entry`, first drops the entries of dead clients just ahead of it.
-- `holder` is a table {owner, fence, count, limit, kept}, as describe_holder() returns it.
local function busy_answer(lock_position, left_ms, holder, entry)
  local queue_position, queue_length = 0, 0
  local rank = entry and redis.call('ZRANK', queue_key, entry)
  if rank then
    rank = drop_dead_entries_before(rank)
    queue_position, queue_length = measure_queue(entry, rank)
  end
  return {
    'BUSY', left_ms, holder.owner, holder.fence, lock_position, queue_position, queue_length,
    holder.count, holder.limit, now_us, holder.kept,
  }
end

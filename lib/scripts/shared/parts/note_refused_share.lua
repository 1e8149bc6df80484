-- Takes:   POLLS, owner, counter_key, queue_key, enqueue()
-- Defines: note_refused_share()

-- Queues a refused lease, or notes that its caller polls (Q1). The caller asks again after left_ms.
local function note_refused_share(lease, left_ms)
  if lease.entry then
    local ticket, client = lease.time, string.match(lease.entry, '^:(%x+):', #lease.nonce + 1)
    enqueue(lease.entry, ticket, client, owner, left_ms)
  elseif lease.time == POLLS then
    local queue = redis.pcall('ZRANGE', queue_key, '0', '0')
    if queue[1] or queue.err then  -- If the ACL forbids reading the queue, assume that it has waiters.
      local POLLING_FLAG_MS = 10000
      -- include note_poller
      --   brings: note_poller()
      note_poller(counter_key, POLLING_FLAG_MS)
    end
  end
end

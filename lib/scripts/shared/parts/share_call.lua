-- All scripts for readers and permits, and repair.lua, take the same keys and arguments. One call may carry several
-- leases with the same number of locks. A lease is one holder's set of locks, or an attempt to get them.
--
-- KEYS  the guard
--       for each lease and lock: the lock, its fencing counter
-- ARGV  ttl_ms
--       deadline_ms      in Unix time, by this server's clock
--       pass             must equal the pass in the guard hash, or nothing is granted or handed over. May be ''.
--       config           the ID of the server's configuration, as admit.lua has answered it
--       retention_ms     how long counters are kept
--       owner            free text
--       locks_per_lease
--       for each lease:
--         nonce
--         proposed_fence  the client's time in µs, for the grants that this call makes, or NO_FENCE
--         limit           the number of permits, or 0 for a reader
--         slot            the permit's slot number, from 1 to `limit`, or 0 for a reader
--         entry           its queue entry without the nonce (parts/queue.lua), or '' for none
--         time            each script says what this means
--         fences          a fencing token for each lock
--
-- Takes:   current_pass
-- Defines: ttl_ms, deadline_ms, config, retention_ms, owner, locks_per_lease, is_open, leases

local ttl_text, deadline_text, pass, config, retention_ms, owner, locks_per_lease_text = unpack(ARGV, 1, 7)
local ttl_ms = ttl_text + 0  -- Parses in half the time of tonumber().
local deadline_ms = deadline_text + 0
local locks_per_lease = locks_per_lease_text + 0
local is_open = pass ~= '' and pass == current_pass  -- Whether this server may grant locks for this caller.

local leases = {}
do
  local FIRST_LEASE_INDEX, ARGUMENTS_BEFORE_FENCES = 8, 6
  for first_index = FIRST_LEASE_INDEX, #ARGV, ARGUMENTS_BEFORE_FENCES + locks_per_lease do
    local fences_index = first_index + ARGUMENTS_BEFORE_FENCES
    local nonce, proposed_fence, limit, slot, entry_tail, lease_time = unpack(ARGV, first_index, fences_index - 1)
    leases[#leases + 1] = {
      nonce = nonce,
      proposed_fence = proposed_fence,
      limit = limit + 0,
      slot = slot + 0,
      entry = entry_tail ~= '' and nonce .. entry_tail,  -- The lease's entry in the lock's queue, or false.
      time = lease_time,
      fences = {unpack(ARGV, fences_index, fences_index + locks_per_lease - 1)},
      locks_before = #leases * locks_per_lease,  -- How many locks in KEYS belong to earlier leases.
    }
  end
end

-- Grants the lock at `lock_key` to a reader, or grants one of its permits. `limit` is the number of permits, or 0 for a
-- reader. Permits are numbered from 1 to `limit`, and a permit's number is called its slot.
--
-- Takes:   NO_FENCE, now_ms, write_counter(), get_holders(), is_held_by_other_kind(), writer_block_ms()
-- Defines: find_free_slots(), add_holder(), grant_text()

-- Returns the numbers (slots) of free permits, of which the new holder gets the first, or nil if it must wait.
-- A positive `slot` is the number at which the search begins. A negative one accepts only the number -slot (S4).
-- A reader, whose `limit` is 0, needs no number, and gets the list {0}.
local function find_free_slots(limit, slot)
  local READER_SLOT = 0
  local holders = get_holders()
  if not holders or is_held_by_other_kind(holders, limit) or writer_block_ms() >= 0 then
    return nil
  end
  if limit == 0 then
    return {READER_SLOT}
  end
  -- After the limit was lowered, permits with slot numbers above it may still be held. They count, too (S6).
  if holders.count >= limit then
    return nil
  end
  -- include free_slots
  --   brings: list_free_slots()
  local free_slots = list_free_slots(holders.slots, limit, math.abs(slot))
  local first_free, takes_any_slot = free_slots[1], slot > 0
  if first_free and (takes_any_slot or first_free == -slot) then
    return free_slots
  end
  return nil
end

-- Adds a reader or a permit holder to the lock. `fence` is a result of next_fence(). `slot` is the number of the permit
-- to grant, or 0 for a reader.
local function add_holder(nonce, owner, ttl_ms, fence, limit, slot)
  assert(fence, 'a fencing counter has reached the end of its range')
  if fence ~= NO_FENCE then
    write_counter(fence)
  end
  local holders = get_holders()
  holders.limit = limit
  holders.put(nonce, {fence = fence, expiry_ms = now_ms + ttl_ms, slot = slot, owner = owner})
end

-- Returns the text that reports a grant to its client: "fence,granted slot,further free slot,...".
local function grant_text(fence, free_slots)
  return string.format('%s' .. string.rep(',%d', #free_slots), fence, unpack(free_slots))
end

-- Grants the selected lock to a reader, or grants one of its permits. `limit` is the number of permits, or 0 for a
-- reader. Each permit has a slot number from 1 to `limit`.
--
-- Takes:   NO_FENCE, now_ms, write_counter(), next_fence(), get_holders(), is_held_by_other_kind(), writer_block_ms()
-- Defines: find_room(), grant_share(), grant_text()

-- Returns a list of free slot numbers, the first of which is for the new holder. Returns nil if that holder must wait.
-- The search begins at `slot`. If `slot` is negative, the holder accepts only the slot number -slot (S4).
local function find_room(limit, slot)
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
  local free_slots = holders.free_slots(limit, math.abs(slot))
  local first_free, takes_any_slot = free_slots[1], slot > 0
  if first_free and (takes_any_slot or first_free == -slot) then
    return free_slots
  end
  return nil
end

-- Adds a holder on a slot that find_room() has found. Returns its fencing token as text.
local function grant_share(nonce, owner, ttl_ms, proposed_fence, limit, slot)
  local fence = next_fence(proposed_fence)
  assert(fence, 'a fencing counter has reached the end of its range')
  if proposed_fence ~= NO_FENCE then
    write_counter(fence)
  end
  local holders = get_holders()
  holders.limit = limit
  holders.put(nonce, {fence = fence, expiry_ms = now_ms + ttl_ms, slot = slot, owner = owner})
  return fence
end

-- Returns the text that reports a grant to its client: "fence,granted slot,further free slot,...".
local function grant_text(fence, free_slots)
  return string.format('%s' .. string.rep(',%d', #free_slots), fence, unpack(free_slots))
end

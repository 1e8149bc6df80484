-- Defines: list_free_slots()

-- Lists the numbers of free permits. `slots` is that part of the lock's summary (parts/holders.lua). The search begins
-- at first_slot, and wraps around from `limit` to 1.
local function list_free_slots(slots, limit, first_slot)
  local MAX_LISTED_SLOTS = 16
  slots = string.sub(slots, 1, limit) .. string.rep('0', limit - #slots)
  local slots_twice = slots .. slots  -- So the search need not wrap around.
  local free = {}
  local index = string.find(slots_twice, '0', first_slot, true)
  while index and index < first_slot + limit and #free < MAX_LISTED_SLOTS do
    free[#free + 1] = (index - 1) % limit + 1
    index = string.find(slots_twice, '0', index + 1, true)
  end
  return free
end

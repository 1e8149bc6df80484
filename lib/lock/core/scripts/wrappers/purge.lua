-- Removes the shadows of the deleted keys. Of these, only numbers of permits have one.
--
-- Wraps: purge

local function run_script(redis)
  -- include the script
end

local guard_key = table.remove(KEYS)  -- The client adds it to the script's own keys.
-- include shadows
--   brings: run_protected()

return run_protected({limits = KEYS})

-- Takes:   guard_key, LOCK_BUCKET_FORMAT, bucket_field()
-- Defines: sweep_locks()

-- include clock
--   brings: read_clock_ms()
-- include shadow_format
--   brings: LOCK_TABLE, open_table(), parse_shadow()
-- include shadow_table
--   brings: put_shadow(), save_table()
-- include sweep
--   brings: sweep_table()

-- Sweeps a part of the table of locks after a shortcut (E13). Errors are ignored.
local function sweep_locks()
  pcall(sweep_table, LOCK_TABLE, read_clock_ms())
end

-- SET NX must fail on the hash of readers or permits, but Kvrocks overwrites it. So the key is looked up first.
-- Redis and Valkey are spared that command. They are recognized by their Lua debugger, which Kvrocks lacks.
--
-- Takes:   lock_key
-- Defines: is_known_taken

local is_known_taken = not redis.breakpoint and redis.call('PTTL', lock_key) ~= -2

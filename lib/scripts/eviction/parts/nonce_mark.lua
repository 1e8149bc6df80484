-- Another library would release its lock without removing the shadow, so only Holdfast's own locks get one (E7).
--
-- Defines: NONCE_MARK, MARKED_LOCK_PATTERN

local NONCE_MARK = 'e71c'  -- Begins the nonces of clients that keep shadows up to date.
local MARKED_LOCK_PATTERN = '^e71c............................:%d+:'  -- Such a nonce of 32 digits, and a fence.

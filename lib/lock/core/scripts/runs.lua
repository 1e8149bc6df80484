-- Reads a job. Changes nothing.
--   KEYS     the job's lock, the job's runs
-- Returns {value, pttl, runs}: the lock (parts/read_key.lua), and the lines that fire.lua describes.
-- include read_key

local runs = redis.pcall('GET', KEYS[2])
local value, pttl = read_key(KEYS[1])
return {value, pttl, type(runs) == 'string' and string.sub(runs, 1, 16000) or ''}

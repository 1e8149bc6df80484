-- How many buckets a table of shadows has until it grows (E5). The number also stands here as a string, because
-- converting it would slow each call down. The client gets it from here as kBucketsOfNewTable.
--
-- Defines: BUCKETS_OF_NEW_TABLE, BUCKETS_OF_NEW_TABLE_TEXT

local BUCKETS_OF_NEW_TABLE, BUCKETS_OF_NEW_TABLE_TEXT = 256, '256'

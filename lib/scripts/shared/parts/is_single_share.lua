-- Defines: is_single_share

-- Whether the call may take a shortcut (parts/usual_share.lua): it has one lease of one lock, and that lease has never
-- queued. A wrapper that has tried the shortcut says so, and spares the script a second try.
local is_single_share = #ARGV == 14 and ARGV[7] == '1' and ARGV[12] == '' and not KEYS.has_tried_shortcut

-- While readers or permits hold a lock, its key is a hash (docs/internals/locks.md, Several holders):
--   <nonce>  "fence:expiry_ms:slot:owner" of one holder. Permits have slot numbers from 1, and readers have 0. A
--            negative number is a claim: it keeps others from that slot, which is not granted yet (S5).
--   holders  The summary "count:limit:first_expiry_ms:last_expiry_ms:slots", which saves reading all holders.
--            `limit` is the number of permits, or 0 for readers. Expired holders are removed once first_expiry_ms has
--            passed, and no holder lasts beyond last_expiry_ms. `slots` has a digit for each slot: how many holders
--            have or claim it.
--
-- Takes:   NONCE_LENGTH, PTTL_NO_KEY, now_ms, read_any_type()
-- Defines: read_holders()

-- Returns the holders of `key`: a table with the fields of the summary, and with the functions below. A missing key has
-- no holders. Returns nil for an exclusive lock, or another program's key. May remove expired holders.
-- One holder is a table {fence, expiry_ms, slot, owner}, whose fence is a text.
local function read_holders(key)
  local holders = {count = 0, limit = 0, first_expiry_ms = 0, last_expiry_ms = 0, slots = ''}
  local summary = read_any_type('HGET', key, 'holders')
  if type(summary) == 'string' then
    local count, limit, first_expiry_ms, last_expiry_ms, slots =
      string.match(summary, '^(%d+):(%d+):(%d+):(%d+):(%d*)$')
    if not count then
      return nil
    end
    holders.count = count + 0
    holders.limit = limit + 0
    holders.first_expiry_ms = first_expiry_ms + 0
    holders.last_expiry_ms = last_expiry_ms + 0
    holders.slots = slots
  elseif summary then
    return nil  -- An error: the key is no hash.
  elseif redis.call('PTTL', key) ~= PTTL_NO_KEY then
    return nil  -- The hash of another program.
  end

  -- Redis creates each Lua function again in each call of a script, which takes time. So the helpers for readers and
  -- permits are defined from here on, after an exclusive lock has returned.

  local MANY_HOLDERS = 32  -- Above this number, reading all holders takes too long to do it often.
  local DIGIT_ZERO = 48    -- The character code of '0'.

  -- How many holders are known to expire last. Those of one call share their expiry, and often leave together too.
  local last_holder_count = 0

  -- include format_ms
  --   brings: format_ms()

  -- Returns the holder, or nil if `text` is missing or invalid.
  local function parse_holder(text)
    local fence, expiry_ms, slot, owner = string.match(text or '', '^(%d+):(%d+):(%-?%d+):(.*)$')
    if not fence then
      return nil
    end
    return {fence = fence, expiry_ms = expiry_ms + 0, slot = slot + 0, owner = owner}
  end

  -- Returns the value for the hash's field `holders`.
  local function summary_text()
    return string.format('%d:%d:', holders.count, holders.limit) .. format_ms(holders.first_expiry_ms) .. ':' ..
      format_ms(holders.last_expiry_ms) .. ':' .. holders.slots
  end

  -- Returns how many holders have the permit with this number (slot), or have reserved it. A holder reserves, or
  -- claims, a number that a quorum has granted to it, but that this server has not. So the result can exceed 1.
  function holders.count_on_slot(slot)
    local digit = string.byte(holders.slots, slot) or DIGIT_ZERO
    return digit - DIGIT_ZERO
  end

  -- Adds `change`, which is 1 or -1, to the number of holders, and to the digit in `slots` for this holder's permit.
  local function change_holder_counts(holder, change)
    holders.count = holders.count + change
    local slot = math.abs(holder.slot)
    if slot > 0 then
      local slots = holders.slots
      local digits_before = string.sub(slots, 1, slot - 1) .. string.rep('0', slot - 1 - #slots)
      local digit = string.char(DIGIT_ZERO + holders.count_on_slot(slot) + change)
      holders.slots = digits_before .. digit .. string.sub(slots, slot + 1)
    end
  end

  -- Counts the holder, and widens the summary's range of expiry times to include it.
  local function add_to_summary(holder)
    if holders.count == 0 or holder.expiry_ms > holders.last_expiry_ms then
      last_holder_count = 1
    elseif holder.expiry_ms == holders.last_expiry_ms then
      last_holder_count = last_holder_count + 1
    end
    if holders.count > 0 then
      holders.first_expiry_ms = math.min(holders.first_expiry_ms, holder.expiry_ms)
      holders.last_expiry_ms = math.max(holders.last_expiry_ms, holder.expiry_ms)
    else
      holders.first_expiry_ms = holder.expiry_ms
      holders.last_expiry_ms = holder.expiry_ms
    end
    change_holder_counts(holder, 1)
  end

  -- Makes the key expire together with its last holder (S1).
  function holders.set_expiry()
    redis.call('PEXPIRE', key, format_ms(math.max(holders.last_expiry_ms - now_ms, 1)))
  end

  -- Removes the expired holders, and works out the summary again. Only this function reads all holders. If many
  -- holders keep extending their leases, it runs about once in a TTL.
  local function remove_expired_holders()
    local HOLDERS_PER_MS = 5  -- With many holders, the next run waits 1 ms for every 5 of them.
    local fields = redis.call('HGETALL', key)
    holders.count = 0
    holders.slots = ''
    for i = 1, #fields, 2 do
      local nonce, text = fields[i], fields[i + 1]
      local holder = #nonce == NONCE_LENGTH and parse_holder(text)
      if holder and holder.expiry_ms >= now_ms then
        add_to_summary(holder)
      elseif holder then
        redis.call('HDEL', key, nonce)
      end
    end
    if holders.count == 0 then
      redis.call('DEL', key)
      return
    end
    -- Postpone the next removal: if many holders expire one after the other, a run for each would stall the server.
    if holders.count > MANY_HOLDERS then
      local next_removal_ms = now_ms + math.floor(holders.count / HOLDERS_PER_MS)
      holders.first_expiry_ms = math.max(holders.first_expiry_ms, next_removal_ms)
    end
    holders.set_expiry()
    redis.call('HSET', key, 'holders', summary_text())
  end

  -- Returns the holder with this nonce, or nil. It may have expired.
  function holders.find(nonce)
    if holders.count > 0 then
      return parse_holder(redis.call('HGET', key, nonce))
    end
    return nil
  end

  -- Adds `holder`, or puts it in place of `old_holder`.
  function holders.put(nonce, holder, old_holder)
    if old_holder then
      change_holder_counts(old_holder, -1)
      last_holder_count = 0
    end
    add_to_summary(holder)
    local text = string.format('%s:%s:%d:', holder.fence, format_ms(holder.expiry_ms), holder.slot) .. holder.owner
    redis.call('HSET', key, nonce, text, 'holders', summary_text())
    holders.set_expiry()
  end

  function holders.remove(nonce, holder)
    change_holder_counts(holder, -1)
    if holders.count == 0 then
      redis.call('DEL', key)
      return
    end
    redis.call('HDEL', key, nonce)
    -- The key must not outlast the remaining holders, who may have died, so remove_expired_holders() works out its TTL
    -- again. That reads all holders, and so is skipped while there are more than MANY_HOLDERS.
    local have_become_few = holders.count == MANY_HOLDERS
    local expires_last = holder.expiry_ms >= holders.last_expiry_ms
    if expires_last and last_holder_count > 0 then
      last_holder_count = last_holder_count - 1
    end
    local expires_last_of_few = holders.count < MANY_HOLDERS and expires_last and last_holder_count == 0
    if have_become_few or expires_last_of_few then
      remove_expired_holders()
    else
      redis.call('HSET', key, 'holders', summary_text())
    end
  end

  if holders.count > 0 and now_ms > holders.first_expiry_ms then
    remove_expired_holders()
  end
  return holders
end

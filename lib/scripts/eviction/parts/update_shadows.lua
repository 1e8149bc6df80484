-- Makes shadows match their keys (E4).
--
-- Takes:   guard_key, NONCE_LENGTH, STRING_SHADOW, HASH_SHADOW, BLOCKER_SHADOW, is_marked(), find_shadow(),
--          format_shadow(), replace_shadow(), save_table(), read_clock_ms()
-- Defines: update_shadows()

-- include read_any_type
--   brings: read_any_type()

-- Returns the type and the value of the shadow of a key that exists, or nil if it needs none.
local function shadow_of(lookup, lookups, are_shared)
  local key = lookup.key
  if lookup.kind ~= 'lock' then
    local text = read_any_type('GET', key)
    return type(text) == 'string' and STRING_SHADOW or nil, text
  end
  -- A read of the wrong type takes several times as long as one that succeeds, so the likely type is tried first.
  local was_exclusive = lookup.shadow and lookup.shadow.type == STRING_SHADOW
  local summary = are_shared and not was_exclusive and read_any_type('HGET', key, 'holders')
  local value = type(summary) ~= 'string' and read_any_type('GET', key)
  if type(value) ~= 'string' then
    -- include holders_shadow
    --   brings: shadow_of_holders()
    local FEW_LOCKS = 8  -- Writing all pages of more locks would stall the server.
    local further_lookup = lookups[FEW_LOCKS + 1]  -- Locks come before all other keys.
    local has_few_locks = not further_lookup or further_lookup.kind ~= 'lock'
    return shadow_of_holders(lookup, summary or read_any_type('HGET', key, 'holders'), has_few_locks)
  end
  -- Another library would release its lock without removing the shadow (E7).
  if is_marked(value) and string.find(value, '^:%d+:', NONCE_LENGTH + 1) then
    return STRING_SHADOW, value
  end
  return nil
end

-- Adds the key's present state to a lookup. A key without TTL is not ours, and gets no shadow.
local function read_key_state(lookup, lookups, are_shared)
  local left_ms = redis.call('PTTL', lookup.key)
  if left_ms >= 0 then
    lookup.new_type, lookup.new_value = shadow_of(lookup, lookups, are_shared)
  end
  lookup.left_ms = left_ms  -- It is set last, and so shows that no read has failed.
end

-- Changes the shadow in the loaded table, if it differs from the state that read_key_state() has found.
local function update_shadow(lookup, now_ms)
  -- An expiry that is worked out from the TTL varies a little. Storing each variation would slowly lengthen the lock.
  local MAX_EARLY_MS, MAX_LATE_MS = 1, 50
  local old = lookup.shadow
  if not lookup.new_type then
    if old then
      replace_shadow(lookup.shadow_table, lookup.field, lookup.key, '', now_ms)
    end
    return
  end
  local expiry_ms = now_ms + lookup.left_ms
  if lookup.new_holders and next(lookup.new_holders) then
    -- include write_pages
    --   brings: write_pages()
    write_pages(lookup, expiry_ms, now_ms)
  end
  if lookup.is_close_enough and lookup.is_close_enough(old, lookup.new_value, expiry_ms) then
    return
  end
  local has_same_value = old and old.type == lookup.new_type and old.value == lookup.new_value
  if has_same_value and old.expiry_ms >= expiry_ms - MAX_EARLY_MS and old.expiry_ms <= expiry_ms + MAX_LATE_MS then
    return
  end
  local new_shadow = format_shadow(lookup.key, expiry_ms, lookup.new_type, lookup.new_value)
  replace_shadow(lookup.shadow_table, lookup.field, lookup.key, new_shadow, now_ms)
end

-- Updates the shadows of these lookups, and returns the server's time in ms. If a key cannot be read, updates the
-- others, and then raises the error: one of them may have been granted to a waiter.
-- The optional `are_shared` says that the locks probably have readers or permits. It only saves time.
local function update_shadows(lookups, are_shared)
  local unread_lookup
  for i = 1, #lookups do
    if not pcall(read_key_state, lookups[i], lookups, are_shared) then
      unread_lookup = lookups[i]
    end
  end

  local now_ms = read_clock_ms()  -- The clock is read after the TTLs, so that their sums are not too early.
  for i = 1, #lookups do
    local lookup, next_lookup = lookups[i], lookups[i + 1]
    if lookup.left_ms then
      update_shadow(lookup, now_ms)
    end
    local is_last_of_table = not next_lookup or next_lookup.shadow_table ~= lookup.shadow_table
    if is_last_of_table then
      save_table(lookup.shadow_table)
    end
  end

  if unread_lookup then
    read_key_state(unread_lookup, lookups, are_shared)  -- Raises the server's own error.
    error({err = 'ERR a key could not be read'})
  end
  return now_ms
end

-- While readers or permits hold a lock, its key is a hash (docs/internals/locks.md, Several holders):
--   <nonce>   <c>:<expiry>:<slot>:<owner> of one holder. A reader has slot 0. A negative slot is only claimed.
--   holders   <count>:<limit>:<soonest>:<latest>:<slots>. Readers have limit 0. Expired holders are removed
--             after `soonest`, and none lasts beyond `latest`. `slots` has a digit for each slot: how many holders
--             name it.
-- Returns the holders of `key`, or nil if the key is of another kind.
-- The functions are made here, so that plain locks do not pay for them.
local function read_holders(key)
  local all = {count = 0, limit = 0, soonest = 0, latest = 0, slots = ''}
  local summary = peek('HGET', key, 'holders')
  if type(summary) == 'string' then
    local count, limit, soonest, latest, slots = string.match(summary, '^(%d+):(%d+):(%d+):(%d+):(%d*)$')
    if not count then
      return nil
    end
    all.count, all.limit, all.soonest, all.latest, all.slots = count + 0, limit + 0, soonest + 0, latest + 0, slots
  elseif summary or redis.call('PTTL', key) ~= -2 then
    return nil
  end

  local function parse(text)
    local c, expiry, slot, owner = string.match(text or '', '^(%d+):(%d+):(%-?%d+):(.*)$')
    return c and {c = c, expiry = expiry + 0, slot = slot + 0, owner = owner}
  end

  local function summarise()
    return string.format('%d:%d:%.0f:%.0f:', all.count, all.limit, all.soonest, all.latest) .. all.slots
  end

  function all.on_slot(slot)
    return (string.byte(all.slots, slot) or 48) - 48
  end

  -- `change` is 1 for a holder that comes, and -1 for one that goes.
  local function count(holder, change)
    if change > 0 then
      all.soonest = all.count > 0 and math.min(all.soonest, holder.expiry) or holder.expiry
      all.latest = all.count > 0 and math.max(all.latest, holder.expiry) or holder.expiry
    end
    all.count = all.count + change
    local slot = math.abs(holder.slot)
    if slot > 0 then
      local before = string.sub(all.slots, 1, slot - 1) .. string.rep('0', slot - 1 - #all.slots)
      all.slots = before .. string.char(48 + all.on_slot(slot) + change) .. string.sub(all.slots, slot + 1)
    end
  end

  -- S1: the key lasts as long as its last holder.
  function all.set_expiry()
    redis.call('PEXPIRE', key, math.max(all.latest - now_ms, 1))
  end

  -- Only this function reads all holders. While many of them live, it runs about once in a ttl.
  local function sweep()
    local fields = redis.call('HGETALL', key)
    all.count, all.slots = 0, ''
    for i = 1, #fields, 2 do
      local holder = #fields[i] == 32 and parse(fields[i + 1])
      if holder and holder.expiry >= now_ms then
        count(holder, 1)
      elseif holder then
        redis.call('HDEL', key, fields[i])
      end
    end
    if all.count == 0 then
      return redis.call('DEL', key)
    end
    -- If many expire one after the other, a sweep for each of them would stall the server.
    if all.count > 32 then
      all.soonest = math.max(all.soonest, now_ms + math.floor(all.count / 5))
    end
    all.set_expiry()
    redis.call('HSET', key, 'holders', summarise())
  end

  -- The holder may have expired.
  function all.find(nonce)
    return all.count > 0 and parse(redis.call('HGET', key, nonce)) or nil
  end

  -- Adds `holder`, or puts it in place of `old`.
  function all.put(nonce, holder, old)
    if old then
      count(old, -1)
    end
    count(holder, 1)
    local text = string.format('%s:%.0f:%d:', holder.c, holder.expiry, holder.slot) .. holder.owner
    redis.call('HSET', key, nonce, text, 'holders', summarise())
    all.set_expiry()
  end

  function all.remove(nonce, holder)
    count(holder, -1)
    if all.count == 0 then
      return redis.call('DEL', key)
    end
    redis.call('HDEL', key, nonce)
    -- The others may have died, and then the key should end with their leases. Among many holders it would
    -- take too long to find the latest one at each release.
    if all.count == 32 or all.count < 32 and holder.expiry >= all.latest then
      return sweep()
    end
    redis.call('HSET', key, 'holders', summarise())
  end

  -- Returns the first free slots from `start` on, where slot 1 follows slot `limit`.
  function all.free_slots(limit, start)
    local slots = string.sub(all.slots, 1, limit) .. string.rep('0', limit - #all.slots)
    local twice, free = slots .. slots, {}
    local at = string.find(twice, '0', start, true)
    while at and at < start + limit and #free < 16 do
      free[#free + 1] = (at - 1) % limit + 1
      at = string.find(twice, '0', at + 1, true)
    end
    return free
  end

  if all.count > 0 and now_ms > all.soonest then
    sweep()
  end
  return all
end

// A real server whose scripts see a clock that only the test moves. So a script does the same each
// time that it runs on the same data, and two runs can be compared exactly.
#ifndef HOLDFAST_TESTS_SCRIPTS_FROZEN_SERVER_H_
#define HOLDFAST_TESTS_SCRIPTS_FROZEN_SERVER_H_

#include "scripts/script_node.h"

namespace holdfast::testing {

class FrozenServer {
 public:
  // These clients subscribe to their notifications.
  explicit FrozenServer(const Words& listening_clients) {
    Words subscribe = {"SUBSCRIBE"};
    for (const std::string& client : listening_clients) {
      subscribe.push_back("holdfast:to:" + client);
    }
    listener_.Command(subscribe);
  }

  std::int64_t now_us() const { return now_us_; }

  // Moves the clock, and deletes the keys that expire.
  void Advance(std::chrono::milliseconds time) {
    now_us_ += std::chrono::microseconds(time).count();
    Run(kDeleteExpired, {}, {});
  }

  std::string Command(const Words& words) {
    return Run("return redis.pcall(unpack(ARGV))", {}, words);
  }

  // Returns the answer of the script.
  std::string Run(std::string_view script, const Words& keys, const Words& arguments) {
    Words words = {"EVALSHA", Load(script), std::to_string(keys.size())};
    words.insert(words.end(), keys.begin(), keys.end());
    words.insert(words.end(), arguments.begin(), arguments.end());
    words.push_back(std::to_string(now_us_));
    return server_.Command(words);
  }

  // Returns what Run() and then Data() would return, and leaves the data as it is.
  std::string RunOnCopy(std::string_view script, const Words& keys, const Words& arguments) {
    Run(kCopyToDatabase1, {}, {});
    server_.Command({"SELECT", "1"});
    std::string result = Run(script, keys, arguments);
    result += Data();
    server_.Command({"FLUSHDB"});
    server_.Command({"SELECT", "0"});
    return result;
  }

  // Returns all keys, their expiries, and the notifications since Advance(). Data that means the
  // same has the same text.
  std::string Data() { return "\n" + Run(kDescribe, {}, {}) + "\n"; }

 private:
  // Precedes each script. It takes the time from the last argument. Expiries go into a sorted set,
  // and the keys get a TTL that outlasts the test.
  static constexpr char kPrelude[] = R"lua(
    local now_us = table.remove(ARGV) + 0
    local now_ms = math.floor(now_us / 1000)
    local server = redis
    local function on_frozen_clock(send)
      return function(command, ...)
        local words = {...}
        local key = words[1]
        if command == 'TIME' then
          return {string.format('%d', now_us / 1e6), string.format('%d', now_us % 1e6)}
        elseif command == 'PTTL' and server.call('PTTL', key) >= 0 then
          return server.call('ZSCORE', 'test:expiries', key) - now_ms
        elseif command == 'PUBLISH' then
          server.call('RPUSH', 'test:notifications', key .. ' ' .. words[2])
        end
        local has_ttl = command == 'PEXPIRE' or (command == 'SET' and words[#words - 1] == 'PX')
        if not has_ttl then
          return send(command, ...)
        end
        local expiry_ms = now_ms + words[#words]
        words[#words] = '86400000'
        local reply = send(command, unpack(words))
        if reply == 1 or (type(reply) == 'table' and reply.ok) then
          server.call('ZADD', 'test:expiries', string.format('%.0f', expiry_ms), key)
        end
        return reply
      end
    end
    local replacements = {call = on_frozen_clock(server.call), pcall = on_frozen_clock(server.pcall)}
    local redis = setmetatable(replacements, {__index = server})
  )lua";

  static constexpr char kDeleteExpired[] = R"lua(
    for _, key in ipairs(server.call('KEYS', '*')) do
      if server.call('PTTL', key) >= 0 and redis.call('PTTL', key) < 0 then
        server.call('DEL', key)
      end
    end
    server.call('DEL', 'test:notifications')
  )lua";

  static constexpr char kCopyToDatabase1[] = R"lua(
    for _, key in ipairs(server.call('KEYS', '*')) do
      server.call('COPY', key, key, 'DB', '1')
    end
  )lua";

  static constexpr char kDescribe[] = R"lua(
    local lines = {}
    local function add(...)
      lines[#lines + 1] = table.concat({...}, ' ')
    end

    -- It does not matter in which order a bucket has its shadows, or when expired ones are removed.
    local function add_shadows(bucket)
      local count, start = 0, 1
      while start <= #bucket do
        local expiry_ms, key_length, value_length, key_start = string.match(bucket, '^(%d+)%a(%d+):(%d+):()', start)
        local shadow = string.sub(bucket, start, key_start + key_length + value_length - 1)
        local key = string.sub(bucket, key_start, key_start + key_length - 1)
        if string.find(key, '^holdfast:limit:') then  -- Its time may differ, as explained below.
          add('shadow of', key, tostring(string.sub(shadow, -value_length) == server.call('GET', key)))
        elseif expiry_ms + 0 >= now_ms then
          add('shadow', shadow)
        end
        count, start = count + 1, start + #shadow
      end
      return count
    end

    -- The summary of a semaphore may have any bounds that include the expiries of its holders.
    local function add_summary(key, summary)
      local counts, first_ms, last_ms, slots = string.match(summary, '^(%d+:%d+):(%d+):(%d+):(%d*)$')
      add(key, 'holders', counts, slots)
      for _, holder in ipairs(server.call('HVALS', key)) do
        local expiry_ms = string.match(holder, '^%d+:(%d+):') + 0
        if holder ~= summary and (expiry_ms < first_ms + 0 or expiry_ms > last_ms + 0) then
          add(key, 'has wrong bounds for', holder)
        end
      end
    end

    local function add_hash(key)
      local uncounted_shadows = 0
      local fields = server.call('HGETALL', key)
      for i = 1, #fields, 2 do
        local field, value = fields[i], fields[i + 1]
        if string.find(field, '^l%d+$') then
          uncounted_shadows = uncounted_shadows + add_shadows(value)
        elseif field == 'shadows' then
          uncounted_shadows = uncounted_shadows - string.match(value, '%d+$')
        elseif field == 'holders' then
          add_summary(key, value)
        elseif not string.find(field, '^shadows_') then  -- Calls differ in whether they sweep.
          add(key, field, value)
        end
      end
      if uncounted_shadows ~= 0 then
        add(key, 'miscounts its shadows by', uncounted_shadows)
      end
    end

    for _, key in ipairs(server.call('KEYS', '*')) do
      local key_type = server.call('TYPE', key).ok
      -- The shortcut renews the time and the TTL of a semaphore's limit only once a minute.
      local is_limit = string.find(key, '^holdfast:limit:')
      if is_limit then
        add(key, string.match(server.call('GET', key), '^%d+'))
      elseif key_type == 'string' then
        add(key, server.call('GET', key))
      elseif key_type == 'hash' then
        add_hash(key)
      elseif key_type == 'list' then
        add(key, unpack(server.call('LRANGE', key, 0, -1)))
      elseif key ~= 'test:expiries' then
        add(key, unpack(server.call('ZRANGE', key, 0, -1, 'WITHSCORES')))
      end
      if server.call('PTTL', key) >= 0 and not is_limit then
        add(key, 'expires in', redis.call('PTTL', key))
      end
    end
    table.sort(lines)
    return lines
  )lua";

  // Returns the SHA-1 of the script with the prelude.
  const std::string& Load(std::string_view script) {
    const auto known = sha1s_.find(script);
    if (known != sha1s_.end()) return known->second;
    const std::string sha1 = server_.Command({"SCRIPT", "LOAD", kPrelude + std::string(script)});
    if (sha1.starts_with('-')) throw std::logic_error(sha1);
    return sha1s_.emplace(script, sha1).first->second;
  }

  RedisServer server_{Durability::kNone};
  RedisConnection listener_ = server_.Connect();
  std::int64_t now_us_ = 1'800'000'000'000'000;
  std::map<std::string, std::string, std::less<>> sha1s_;
};

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SCRIPTS_FROZEN_SERVER_H_

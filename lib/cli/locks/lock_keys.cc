#include "cli/locks/lock_keys.h"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/strings/ascii.h"
#include "holdfast/script.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

// For each key, the script returns the start of the string, or the type as a status, and the PTTL.
// The start is enough for a lock's value, and another program's value may be long.
// For a key of readers or permits, the type is replaced by the number of holders, their limit, and
// {nonce, c, pttl, slot, owner} of each, if the user may read them (parts/holders.lua).
// The arguments are the node's tag, kLimitPrefix, and the most holders that are listed.
constexpr char kReadKeys[] = R"lua(
local function holders_of(key)
  local summary = redis.pcall('HGET', key, 'holders')
  local count, limit = string.match(type(summary) == 'string' and summary or '', '^(%d+):(%d+):%d+:%d+:%d*$')
  if not count then
    return nil
  end
  local kept = limit ~= '0' and redis.pcall('GET', ARGV[1] .. ARGV[2] .. string.sub(key, #ARGV[1] + 1))
  limit = type(kept) == 'string' and string.match(kept, '^(%d+):') or limit
  local fields = tonumber(count) <= tonumber(ARGV[3]) and redis.pcall('HGETALL', key) or {}
  local time, listed = redis.call('TIME'), {}
  local now_ms = time[1] * 1000 + math.floor(time[2] / 1000)
  for i = 1, #fields, 2 do
    local c, expiry, slot, owner = string.match(fields[i + 1], '^(%d+):(%d+):%-?(%d+):(.*)$')
    if c and #fields[i] == 32 then
      listed[#listed + 1] = {fields[i], tonumber(c), expiry - now_ms, tonumber(slot), string.sub(owner, 1, 256)}
    end
  end
  return {tonumber(count), tonumber(limit), listed}
end

local answers = {}
for i, key in ipairs(KEYS) do
  local ttl = redis.call('PTTL', key)
  local value = ttl ~= -2 and redis.pcall('GETRANGE', key, '0', '319') or ''
  if type(value) ~= 'string' then
    value = redis.call('TYPE', key)
    value = value.ok == 'hash' and holders_of(key) or value
  end
  answers[2 * i - 1], answers[2 * i] = value, ttl
end
return answers
)lua";

constexpr int kFewHolders = 100;
constexpr int kAllHolders = 1'000'000'000;

constexpr std::int64_t kNoKey = -2;
constexpr std::int64_t kNeverExpires = -1;

bool IsNonce(std::string_view text) {
  return text.size() == core::kNonceDigits &&
         std::all_of(text.begin(), text.end(), absl::ascii_isxdigit);
}

// Reads `<nonce>:<c>:<owner>` (docs/protocol.md). Returns false for any other text.
bool ReadLock(std::string_view text, LockKey& key) {
  const std::size_t colon = core::kNonceDigits;
  if (text.size() <= colon || text[colon] != ':' || !IsNonce(text.substr(0, colon))) return false;
  const char* const end = text.data() + text.size();
  const auto counter = std::from_chars(text.data() + colon + 1, end, key.counter);
  if (counter.ec != std::errc() || counter.ptr == end || *counter.ptr != ':') return false;
  key.kind = LockKey::Kind::kLock;
  key.token = text.substr(0, colon);
  key.owner = text.substr(static_cast<std::size_t>(counter.ptr + 1 - text.data()), 256);
  return true;
}

void ReadHolders(const Reply& value, LockKey& key) {
  const auto number = [](const Reply& reply) {
    return static_cast<int>(std::clamp<std::int64_t>(reply.integer(), 0, kAllHolders));
  };
  key.kind = LockKey::Kind::kShared;
  key.holders = {.count = number(value[0]), .max_holders = number(value[1])};
  for (const Reply& holder : value[2]) {
    key.nonces.push_back(holder[0].text());
    if (holder[2].integer() < 0) continue;
    key.holders.listed.push_back({.slot = number(holder[3]),
                                  .owner = std::string(holder[4].text()),
                                  .left = milliseconds(holder[2].integer()),
                                  .nonce = std::string(holder[0].text()),
                                  .counter = static_cast<std::uint64_t>(holder[1].integer())});
  }
  if (!key.nonces.empty()) key.holders.count = static_cast<int>(key.holders.listed.size());
}

LockKey ReadKey(const Reply& value, std::int64_t pttl) {
  LockKey key;
  key.kind = LockKey::Kind::kNone;
  if (pttl == kNoKey) return key;
  if (pttl != kNeverExpires) key.ttl = milliseconds(pttl);
  if (value.is_array()) {
    ReadHolders(value, key);
    return key;
  }
  const bool is_string = value.type() == Reply::Type::kString;
  if (is_string && ReadLock(value.text(), key)) return key;
  key.kind = LockKey::Kind::kForeign;
  key.type = is_string ? "string" : value.text();
  return key;
}

}  // namespace

void LockKeys::Read(const KeyNodes& nodes, KeyNodeGroup& group,
                    const std::vector<std::string>& names, int most, Listed listed,
                    std::function<void(const LockKeys&)> done) {
  static const Script script(kReadKeys);
  std::vector<std::size_t> asked;
  for (std::size_t i = 0; i < group.nodes.size() && std::cmp_less(asked.size(), most); ++i) {
    if (group.nodes[i].failure.ok()) asked.push_back(i);
  }
  const auto read = std::make_shared<LockKeys>();
  read->group_ = &group;
  read->replies_.resize(group.nodes.size());
  if (asked.empty()) return done(*read);
  const auto waiting = std::make_shared<std::size_t>(asked.size());
  for (const std::size_t i : asked) {
    const holdfast::Arguments arguments = {group.nodes[i].tag, core::kLimitPrefix,
                                           listed == Listed::kAll ? kAllHolders : kFewHolders};
    KeyNodes::Ask(group.nodes[i], script, nodes.KeysOf(group.nodes[i], names), arguments,
                  [read, waiting, done, i](const Reply& reply) {
                    read->replies_[i] = reply;
                    if (--*waiting == 0) done(*read);
                  });
  }
}

std::vector<LockKey> LockKeys::Of(std::size_t name) const {
  std::vector<LockKey> keys(replies_.size());
  for (std::size_t i = 0; i < keys.size(); ++i) {
    const Reply& reply = replies_[i];
    if (!reply.is_array()) continue;
    const Reply value = reply[2 * name];
    keys[i] = ReadKey(value, reply[2 * name + 1].integer());
    const bool lost = keys[i].kind == LockKey::Kind::kNone && !group_->nodes[i].status.ready;
    if (lost) keys[i].kind = LockKey::Kind::kSilent;
  }
  return keys;
}

}  // namespace holdfast::cli

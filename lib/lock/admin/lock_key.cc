#include "lock/admin/lock_key.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "absl/strings/ascii.h"
#include "base/text.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"
#include "scripts/scripts.h"

namespace holdfast::admin {
namespace {

constexpr std::int64_t kPttlWithoutKey = -2;
// Longer TTLs are reported as this one. The key of another program may have a TTL that would
// overflow when it is converted to nanoseconds.
constexpr std::chrono::milliseconds kLongestKeyTtl = std::chrono::hours(24 * 365 * 100);

// For readers and permits, the value in a script's reply is an array with these elements.
struct SharedValue {
  static constexpr std::size_t kHolderCount = 0;
  static constexpr std::size_t kMaxHolders = 1;  // The number of permits, or 0 for readers.
  static constexpr std::size_t kHasMore = 2;     // 1 if further holders did not fit into the reply.
  static constexpr std::size_t kFirstHolder = 3;  // The holders fill the rest of the array.
};

// Parses "<number>:" at the start of `text`, and removes it. Returns false if it is not there.
template <class Number>
bool ConsumeNumber(std::string_view& text, Number& number) {
  const std::size_t colon = text.find(':');
  const auto parsed = core::ParseNumber<Number>(text.substr(0, colon));
  if (colon == text.npos || !parsed) return false;
  number = *parsed;
  text.remove_prefix(colon + 1);
  return true;
}

// Parses "<nonce>:<counter>:<owner>", or for a reader or a permit
// "<nonce>:<counter>:<pttl>:<slot>:<owner>". Returns false if the text has another form.
bool ParseHolder(std::string_view text, bool is_shared, KeyHolder& holder) {
  const std::string_view nonce = text.substr(0, text.find(':'));
  if (nonce.size() != core::kNonceDigits || nonce.size() == text.size()) return false;
  if (!std::ranges::all_of(nonce, absl::ascii_isxdigit)) return false;
  text.remove_prefix(nonce.size() + 1);
  std::int64_t pttl = 0;
  if (!ConsumeNumber(text, holder.counter)) return false;
  if (is_shared) {
    if (!ConsumeNumber(text, pttl)) return false;
    if (!ConsumeNumber(text, holder.slot)) return false;
  }
  // A slot that is only reserved is stored as a negative number.
  holder.is_reservation = holder.slot < 0;
  if (holder.is_reservation) holder.slot = -std::max(holder.slot, -kMaxPermits);
  holder.nonce = nonce;
  holder.owner = text.substr(0, core::kMaxOwnerBytes);
  holder.ttl = std::min(std::chrono::milliseconds(pttl), kLongestKeyTtl);
  return true;
}

void ParseShared(const Reply& value, LockKey& key) {
  key.holder_count = ToCount(value[SharedValue::kHolderCount]);
  key.max_holders = ToCount(value[SharedValue::kMaxHolders]);
  key.has_more_holders = value[SharedValue::kHasMore].integer() == 1;
  key.kind = key.max_holders == 0 ? LockKey::Kind::kReaders : LockKey::Kind::kPermits;
  // A key whose holders have all expired counts as missing. The next acquisition deletes it.
  if (key.holder_count == 0) key.kind = LockKey::Kind::kNone;
  for (std::size_t i = SharedValue::kFirstHolder; i < value.size(); ++i) {
    KeyHolder holder;
    if (ParseHolder(value[i].text(), /*is_shared=*/true, holder)) {
      key.holders.push_back(std::move(holder));
    }
  }
}

LockKey ParseKey(const Reply& value, std::int64_t pttl) {
  LockKey key{.kind = LockKey::Kind::kNone};
  if (pttl == kPttlWithoutKey) return key;
  key.ttl = pttl < 0 ? kNoExpiry : std::min(std::chrono::milliseconds(pttl), kLongestKeyTtl);
  if (value.is_array()) {
    ParseShared(value, key);
  } else if (value.is_string() && ParseHolder(value.text(), /*is_shared=*/false, key.holder)) {
    key.kind = LockKey::Kind::kExclusive;
  } else {
    key.kind = LockKey::Kind::kForeign;
    // For a key that is not a string, the script returns its type in place of its value.
    key.foreign_type = value.is_string() ? kRedisStringType : value.text();
  }
  return key;
}

}  // namespace

int ToCount(const Reply& number) {
  constexpr std::int64_t kMaxCount = 1'000'000'000;
  return static_cast<int>(std::clamp<std::int64_t>(number.integer(), 0, kMaxCount));
}

core::Query InspectQuery(const std::string& key) {
  const auto key_with = [&key](std::string_view prefix) { return std::string(prefix) + key; };
  return {&core::kInspectScript,
          {key, key_with(core::kCounterPrefix), key_with(core::kQueuePrefix),
           key_with(core::kPermitLimitPrefix)}};
}

std::vector<LockKey> ReadKeys(const core::QueryResult& result, std::size_t index) {
  std::vector<LockKey> keys(result.nodes.size());
  const int node_count = static_cast<int>(keys.size());
  const std::size_t offset = index * KeyReply::kSize;
  const auto server_of = [&](int node) -> auto& { return result.nodes[node].status.server; };
  for (int node = 0; node < node_count; ++node) {
    const core::QueryAnswer& answer = result.nodes[node];
    const Reply pttl = answer.reply[offset + KeyReply::kPttl];
    LockKey& key = keys[node];
    if (pttl.is_integer()) key = ParseKey(answer.reply[offset + KeyReply::kValue], pttl.integer());
    if (key.kind == LockKey::Kind::kNone && !answer.status.ready) {
      key.kind = LockKey::Kind::kMayHaveLostKey;
    }
    key.node = node;
    key.nodes_on_server = core::NodesOfServer(node, node_count, server_of);
  }
  return keys;
}

}  // namespace holdfast::admin

#include "cli/locks/shown_lock.h"

#include <chrono>
#include <cstddef>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "holdfast/reply.h"
#include "holdfast/script.h"
#include "lock/core/nodes/quorum.h"
#include "lock/core/share.h"

namespace holdfast::cli {
namespace {

// Answers a digest of the key. If it is the argument, deletes the key.
constexpr char kBreakKey[] = R"lua(
local kind = redis.call('TYPE', KEYS[1]).ok
if kind == 'none' then
  return ''
end
local value = redis.call(kind == 'string' and 'GET' or 'DUMP', KEYS[1])
local digest = redis.sha1hex(value)
if digest == ARGV[1] then
  redis.call('DEL', KEYS[1])
end
return digest
)lua";

// How long nodes may take to release what only few of them had.
constexpr std::chrono::seconds kReleaseTime{2};
constexpr std::chrono::milliseconds kReleasePause{50};

// A release goes by the nonce alone. So the token of a reader also serves for a permit, on whose
// slot the nodes may differ.
std::vector<std::string> TokensIn(const LockKey& key) {
  std::vector<std::string> tokens;
  if (key.kind == LockKey::Kind::kLock) tokens.emplace_back(key.token);
  for (const std::string_view nonce : key.nonces) {
    tokens.push_back(std::string(nonce) + core::TokenSuffix(0));
  }
  return tokens;
}

}  // namespace

ShownLock::ShownLock(KeyNodes& nodes, std::string name)
    : nodes_(nodes), group_(nodes.GroupOf(name)), name_(std::move(name)) {
  const LockKeys read = ReadKeys();
  const std::vector<LockKey> keys = read.Of(0);
  lock_ = JudgeKeys(name_, keys, group_.quorum);
  for (const LockKey& key : keys) {
    for (const std::string& token : TokensIn(key)) tokens_.insert(token);
    has_unlisted_ |= !key.holders.is_complete();
  }
  digests_ = AskForeign(read, std::vector<std::string>(keys.size()));
}

absl::Status ShownLock::CheckRights() const {
  if (!has_unlisted_) return absl::OkStatus();
  return absl::PermissionDeniedError(
      name_ + ": to remove readers or permits, the user needs the rights +hdel and +hgetall");
}

absl::Status ShownLock::Remove() {
  was_there_ = Remains();
  Release();
  AskForeign(ReadKeys(), digests_);
  const auto end = std::chrono::steady_clock::now() + kReleaseTime;
  while (Remains()) {
    if (std::chrono::steady_clock::now() > end) {
      return status_.ok() ? absl::UnavailableError("the nodes still have the lock") : status_;
    }
    nodes_.RunFor(kReleasePause);
  }
  return absl::OkStatus();
}

LockKeys ShownLock::ReadKeys() {
  std::optional<LockKeys> read;
  LockKeys::Read(nodes_, group_, {name_}, core::kMaxNodes, LockKeys::Listed::kAll,
                 [&](const LockKeys& keys) { read = keys; });
  nodes_.RunUntil([&] { return read.has_value(); });
  return *std::move(read);
}

void ShownLock::Release() {
  std::vector<Lock> locks;
  for (const std::string& token : tokens_) {
    auto lock = nodes_.client().Attach(name_, token);
    if (!lock.ok()) {
      status_ = lock.status();
      continue;
    }
    locks.push_back(*std::move(lock));
  }
  std::size_t waiting = locks.size();
  for (Lock& lock : locks) {
    lock.Release([&](const absl::Status& released) {
      --waiting;
      if (!released.ok() && !IsLost(released)) status_ = released;
    });
  }
  nodes_.RunUntil([&] { return waiting == 0; });
}

std::vector<std::string> ShownLock::AskForeign(const LockKeys& keys,
                                               const std::vector<std::string>& unwanted) {
  static const Script script(kBreakKey);
  const std::vector<LockKey> by_node = keys.Of(0);
  std::vector<std::string> digests(by_node.size());
  std::size_t waiting = 0;
  for (std::size_t i = 0; i < by_node.size(); ++i) {
    if (by_node[i].kind != LockKey::Kind::kForeign) continue;
    ++waiting;
    KeyNode& node = group_.nodes[i];
    KeyNodes::Ask(node, script, nodes_.KeysOf(node, {name_}), {unwanted[i]},
                  [&, i](const Reply& reply) {
                    --waiting;
                    digests[i] = reply.text();
                  });
  }
  nodes_.RunUntil([&] { return waiting == 0; });
  return digests;
}

bool ShownLock::Remains() {
  const LockKeys read = ReadKeys();
  for (const LockKey& key : read.Of(0)) {
    for (const std::string& token : TokensIn(key)) {
      if (tokens_.contains(token)) return true;
    }
  }
  const std::vector<std::string> digests =
      AskForeign(read, std::vector<std::string>(digests_.size()));
  for (std::size_t i = 0; i < digests.size(); ++i) {
    if (!digests[i].empty() && digests[i] == digests_[i]) return true;
  }
  return false;
}

}  // namespace holdfast::cli

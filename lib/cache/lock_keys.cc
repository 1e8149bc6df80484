#include "cache/lock_keys.h"

#include <algorithm>
#include <cstddef>
#include <memory>
#include <optional>
#include <utility>

#include "holdfast/detail/client_access.h"
#include "lock/client_state.h"
#include "lock/core/connections/handshake.h"
#include "lock/core/connections/seats.h"
#include "lock/core/key_set.h"
#include "lock/core/limits.h"
#include "redis/state.h"

namespace holdfast::detail {
namespace {

// Returns the cache's lock client, or else the one whose redis() the cache uses, or null.
std::shared_ptr<ClientHandle> LockClientOf(const CacheState& cache) {
  if (cache.locks) return ClientAccess::StateOf(*cache.locks).handle();
  return RedisHandle::LockClientOf(cache.redis);
}

bool MayOverlapWithLocks(std::string_view cache_prefix, std::string_view key_prefix) {
  const auto overlaps = [cache_prefix](std::string_view other) {
    return cache_prefix.starts_with(other) || other.starts_with(cache_prefix);
  };
  constexpr std::string_view kStartOfHashTag = "{";
  return overlaps(key_prefix) || overlaps("holdfast:") || overlaps(kStartOfHashTag);
}

// The URLs have passed the checks of their client.
Endpoint EndpointOfUrl(const std::string& url) { return ParseUrl(url).value_or(Endpoint()); }

// Unrelated Sentinels often have groups of the same name, such as "mymaster".
bool IsSameSentinelGroup(const SentinelGroup& first, const SentinelGroup& second) {
  if (first.name != second.name || first.database != second.database) return false;
  for (const std::string& url : first.sentinels) {
    for (const std::string& other_url : second.sentinels) {
      if (EndpointOfUrl(url).name() == EndpointOfUrl(other_url).name()) return true;
    }
  }
  return false;
}

// Returns the index in Client::Nodes() of the server or Sentinel group that has the cache's data.
std::optional<std::size_t> FindDataNode(const RedisOptions& data, const ClientOptions& locks) {
  if (!data.cluster.empty()) return std::nullopt;
  if (data.sentinel) {
    const std::size_t first_group = locks.nodes.size() + locks.clusters.size();
    for (std::size_t i = 0; i < locks.sentinel_groups.size(); ++i) {
      if (IsSameSentinelGroup(*data.sentinel, locks.sentinel_groups[i])) return first_group + i;
    }
    return std::nullopt;
  }
  for (std::size_t i = 0; i < locks.nodes.size(); ++i) {
    const Endpoint node = EndpointOfUrl(locks.nodes[i]);
    if (node.name() == data.server.name() && node.database == data.server.database) return i;
  }
  return std::nullopt;
}

// These tags count on any server: two clients may know one cluster by different addresses, and no
// cached value has such a key by chance.
std::vector<std::string> AllSeatTags(const ClientOptions& locks) {
  if (locks.clusters.empty()) return {};
  if (core::CountListedVoters(locks) > 1) return core::SeatTags(/*seats=*/1, /*groups=*/1).front();
  std::vector<std::string> tags(std::begin(core::kWitnessTags), std::end(core::kWitnessTags));
  for (const std::vector<std::string>& group : core::SeatTags(locks.seats, locks.groups)) {
    tags.append_range(group);
  }
  return tags;
}

// False while the node is not connected, because its keys may then have no hash tag.
bool IsKnownToBeSharded(const NodeStatus& node) {
  return node.memory && node.memory->guard_key.starts_with(core::kOneSlotTag);
}

}  // namespace

LockKeys::LockKeys(std::vector<std::string> hash_tags, std::string key_prefix,
                   std::string cache_prefix)
    : hash_tags_(std::move(hash_tags)),
      key_prefix_(std::move(key_prefix)),
      cache_prefix_(std::move(cache_prefix)),
      library_lock_prefixes_{key_prefix_ + std::string(core::kTakeoverLockPrefix),
                             key_prefix_ + kComputeLockPrefix + cache_prefix_} {}

bool LockKeys::HaveCachePrefix() const {
  return std::ranges::any_of(
      hash_tags_, [this](const std::string& tag) { return tag + key_prefix_ == cache_prefix_; });
}

bool LockKeys::Contains(std::string_view key) const {
  for (const std::string& tag : hash_tags_) {
    if (!key.starts_with(tag)) continue;
    const std::string_view untagged = key.substr(tag.size());
    if (core::IsProtocolKey(untagged)) return true;
    const bool is_lock_prefix_longer = tag.size() + key_prefix_.size() > cache_prefix_.size();
    if (is_lock_prefix_longer && untagged.starts_with(key_prefix_)) return true;
    for (const std::string& prefix : library_lock_prefixes_) {
      if (untagged.starts_with(prefix)) return true;
    }
  }
  return false;
}

void FindLockKeys(const CacheState& cache, bool may_await_lock_client,
                  absl::AnyInvocable<void(LockKeys)> done) {
  const std::string& cache_prefix = cache.options.prefix;
  const std::shared_ptr<ClientHandle> client = LockClientOf(cache);
  const bool is_whole_database = cache_prefix.empty();
  if (client == nullptr || is_whole_database) return done(LockKeys());
  const ClientOptions& locks = client->state().options();
  if (!MayOverlapWithLocks(cache_prefix, locks.key_prefix)) return done(LockKeys());

  std::vector<std::string> tags = AllSeatTags(locks);
  const std::optional<std::size_t> node =
      FindDataNode(RedisHandle::StateOf(cache.redis).options(), locks);
  if (!node) return done(LockKeys(std::move(tags), locks.key_prefix, cache_prefix));
  tags.emplace_back(core::kOneSlotTag);
  auto on_statuses = [tags = std::move(tags), node = *node, key_prefix = locks.key_prefix,
                      cache_prefix,
                      done = std::move(done)](const std::vector<NodeStatus>& statuses) mutable {
    const bool is_sharded = node < statuses.size() && IsKnownToBeSharded(statuses[node]);
    if (!is_sharded) tags.emplace_back("");
    done(LockKeys(std::move(tags), std::move(key_prefix), cache_prefix));
  };
  if (!may_await_lock_client || !client->state().CheckOpen().ok()) return on_statuses({});
  client->state().AfterStartup(std::move(on_statuses));
}

}  // namespace holdfast::detail

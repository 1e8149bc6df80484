#include "lock/admin/lock_verdict.h"

#include <algorithm>
#include <map>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"
#include "lock/core/share.h"

namespace holdfast::admin {
namespace {

// The keys of one LockVerdict::Claim.
using SameKeys = absl::InlinedVector<const LockKey*, 5>;

// All nodes of a lock, and how many of them a holder needs.
struct NodeGroups {
  bool SurvivesAnyServer(core::NodeSet nodes) const {
    return std::all_of(keys.begin(), keys.end(),
                       [&](const LockKey& key) { return (nodes - key.server).count() >= quorum; });
  }
  bool LacksSpare(core::NodeSet nodes) const {
    return !SurvivesAnyServer(nodes) &&
           SurvivesAnyServer(core::NodeSet::First(static_cast<int>(keys.size())));
  }

  std::span<const LockKey> keys;
  int quorum;
};

// Returns the nodes of those keys that have at least so many readers or permits.
core::NodeSet NodesWith(const SameKeys& claim, int holders = 0) {
  core::NodeSet nodes;
  for (const LockKey* key : claim) {
    if (key->count >= holders) nodes.set(key->node);
  }
  return nodes;
}

absl::InlinedVector<SameKeys, 1> GroupByClaim(std::span<const LockKey> keys) {
  absl::InlinedVector<SameKeys, 1> claims;
  for (const LockKey& key : keys) {
    if (!key.exists()) continue;
    const auto same = std::find_if(claims.begin(), claims.end(), [&](const SameKeys& claim) {
      return claim[0]->kind == key.kind && claim[0]->holder.nonce == key.holder.nonce;
    });
    (same == claims.end() ? claims.emplace_back() : *same).push_back(&key);
  }
  return claims;
}

LockVerdict::Claim PublicClaim(const SameKeys& claim) {
  using Kind = LockVerdict::Claim::Kind;
  const LockKey& key = *claim[0];
  LockVerdict::Claim result{.owner = key.holder.owner, .nodes = static_cast<int>(claim.size())};
  if (key.kind == LockKey::Kind::kExclusive) result.id = GrantId(key.holder.nonce);
  if (key.kind == LockKey::Kind::kForeign) result.kind = Kind::kForeign;
  if (key.shared()) result.kind = key.max_holders == 0 ? Kind::kReaders : Kind::kPermits;
  return result;
}

// Returns the item with the `rank`-th largest `member`. Reorders `items`.
template <class Items, class Member>
auto Largest(Items& items, int rank, Member member) {
  std::sort(items.begin(), items.end(), [&](auto* a, auto* b) { return a->*member > b->*member; });
  return items[static_cast<std::size_t>(rank - 1)];
}

// A counter is the time of the grant in microseconds, unless an earlier counter was larger.
void RecordGrantTime(std::uint64_t counter, LockVerdict& lock) {
  using std::chrono::microseconds;
  constexpr auto kEarliest = std::chrono::sys_days(std::chrono::year(2020) / 1 / 1);
  constexpr std::chrono::minutes kClockSkew{1};
  const std::chrono::sys_time<microseconds> time{microseconds(static_cast<std::int64_t>(counter))};
  const auto now = std::chrono::floor<microseconds>(std::chrono::system_clock::now());
  if (time < kEarliest || time > now + kClockSkew) return;
  lock.since = std::min(lock.since.value_or(time), time);
}

void DecideExclusive(const SameKeys& claim, const NodeGroups& all, LockVerdict& lock) {
  absl::InlinedVector<std::uint64_t, 5> counters;
  for (const LockKey* key : claim) counters.push_back(key->holder.counter);
  std::sort(counters.begin(), counters.end());
  lock.state = LockVerdict::State::kHeld;
  lock.holder = claim[0]->holder.owner;
  lock.without_spare = all.LacksSpare(NodesWith(claim));
  // The fence is the largest counter of the quorum that granted the lock. If the counters differ,
  // the fence is only known if every possible quorum includes the largest counter.
  if (counters[static_cast<std::size_t>(all.quorum - 1)] == counters.back()) {
    lock.fence = counters.back();
  }
  RecordGrantTime(counters.front(), lock);
}

// Adds the readers or permits that a quorum of these keys lists. Each has a quorum of its own.
void AddLeases(const SameKeys& claim, const NodeGroups& all, LockVerdict& lock) {
  using Identity = std::tuple<int, std::string_view, std::string_view>;
  struct Grant {
    std::vector<const KeyHolder*> same;
    core::NodeSet nodes;
  };
  std::map<Identity, Grant> grants;
  for (const LockKey* key : claim) {
    for (const KeyHolder& holder : key->holders) {
      Grant& grant = grants[Identity(holder.slot, holder.owner, holder.nonce)];
      grant.same.push_back(&holder);
      if (!holder.is_claim) grant.nodes.set(key->node);
    }
  }
  for (auto& [identity, grant] : grants) {
    if (std::ssize(grant.same) < all.quorum) continue;
    const KeyHolder& holder = *Largest(grant.same, all.quorum, &KeyHolder::ttl);
    const bool without_spare = all.LacksSpare(grant.nodes);
    lock.leases.push_back(
        {holder.owner, holder.slot, holder.ttl, GrantId(holder.nonce), without_spare});
    lock.without_spare = lock.without_spare || without_spare;
    RecordGrantTime(holder.counter, lock);
  }
}

// Returns the most common number of permits, and how many keys have it. A node may have missed a
// resize.
std::pair<int, int> CommonLimit(const SameKeys& keys) {
  std::map<int, int> counts;
  std::pair<int, int> best;
  for (const LockKey* key : keys) {
    const int count = ++counts[key->max_holders];
    if (count > best.second) best = {key->max_holders, count};
  }
  return best;
}

// Leaves the state unknown if no single reader or permit has a quorum.
void DecideShared(SameKeys claim, const NodeGroups& all, LockVerdict& lock) {
  const auto complete = [](const LockKey* key) { return std::ssize(key->holders) >= key->count; };
  if (std::all_of(claim.begin(), claim.end(), complete)) {
    AddLeases(claim, all, lock);
    lock.holders = static_cast<int>(lock.leases.size());
  } else {
    const LockKey* const middle = Largest(claim, all.quorum, &LockKey::count);
    AddLeases({middle}, {{}, 1}, lock);
    lock.holders = middle->count;
    lock.without_spare = all.LacksSpare(NodesWith(claim, lock.holders));
  }
  if (lock.holders == 0) return;
  lock.state = LockVerdict::State::kHeld;
  lock.max_holders = CommonLimit(claim).first;
  lock.holder = core::HoldersText(lock.holders, lock.max_holders);
}

// Judges a lock that nobody is known to hold.
void DecideUnheld(std::span<const LockKey> keys, int quorum, LockVerdict& lock) {
  SameKeys all;
  for (const LockKey& key : keys) all.push_back(&key);
  lock.remaining = Largest(all, 1, &LockKey::ttl)->ttl;
  if (lock.free_nodes >= quorum) {
    lock.state = LockVerdict::State::kFree;
    const auto [limit, count] = CommonLimit(all);
    if (count >= quorum) lock.max_holders = limit;
    return;
  }
  int most = 0;
  for (const LockVerdict::Claim& claim : lock.claims) most = std::max(most, claim.nodes);
  const bool may_be_held = lock.silent_nodes > 0 && most + lock.silent_nodes >= quorum;
  const bool enough_answers = lock.nodes - lock.silent_nodes >= quorum;
  if (enough_answers && !may_be_held) lock.state = LockVerdict::State::kSplit;
}

}  // namespace

std::uint64_t GrantId(const std::string& nonce) { return absl::HashOf(nonce); }

LockVerdict DecideHolder(std::string name, std::span<const LockKey> keys, int quorum) {
  LockVerdict lock{.name = std::move(name), .nodes = static_cast<int>(keys.size())};
  if (keys.empty()) return lock;
  for (const LockKey& key : keys) {
    if (!key.exists()) ++(key.kind == LockKey::Kind::kNone ? lock.free_nodes : lock.silent_nodes);
  }
  for (SameKeys& claim : GroupByClaim(keys)) {
    lock.claims.push_back(PublicClaim(claim));
    if (std::ssize(claim) < quorum) continue;
    if (claim[0]->kind == LockKey::Kind::kExclusive) DecideExclusive(claim, {keys, quorum}, lock);
    if (claim[0]->kind == LockKey::Kind::kForeign) lock.state = LockVerdict::State::kForeign;
    if (claim[0]->shared()) DecideShared(claim, {keys, quorum}, lock);
    lock.remaining = Largest(claim, quorum, &LockKey::ttl)->ttl;
  }
  if (lock.state == LockVerdict::State::kUnknown) DecideUnheld(keys, quorum, lock);
  if (lock.remaining == kNoExpiry) lock.remaining.reset();
  return lock;
}

}  // namespace holdfast::admin

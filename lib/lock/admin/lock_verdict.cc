#include "lock/admin/lock_verdict.h"

#include <algorithm>
#include <cstddef>
#include <map>
#include <tuple>

#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"
#include "lock/core/limits.h"
#include "lock/core/share.h"

namespace holdfast::admin {
namespace {

// Lists for up to this many nodes need no allocation.
constexpr std::size_t kUsualMaxNodes = 5;

// Keys of one lock on several nodes. A claim is such a list in which all keys are of the same kind
// and, if they are exclusive, have the same holder. A claim needs a quorum to hold the lock.
using KeyList = absl::InlinedVector<const LockKey*, kUsualMaxNodes>;

// All nodes of a lock, and how many of them a holder needs.
struct LockVoters {
  bool LacksSpareNode(core::NodeSet nodes) const {
    const auto nodes_on_server = [this](int node) { return keys[node].nodes_on_server; };
    return core::LacksSpareNode(nodes, static_cast<int>(keys.size()), quorum, nodes_on_server);
  }

  std::span<const LockKey> keys;
  int quorum;
};

// Returns the nodes of those keys in `claim` that have at least `min_holders` readers or permits.
core::NodeSet NodesWith(const KeyList& claim, int min_holders = 0) {
  core::NodeSet nodes;
  for (const LockKey* key : claim) {
    if (key->holder_count >= min_holders) nodes.set(key->node);
  }
  return nodes;
}

absl::InlinedVector<KeyList, 1> GroupByClaim(std::span<const LockKey> keys) {
  absl::InlinedVector<KeyList, 1> claims;
  for (const LockKey& key : keys) {
    if (!key.exists()) continue;
    const auto matching = std::ranges::find_if(claims, [&](const KeyList& claim) {
      return claim[0]->kind == key.kind && claim[0]->holder.nonce == key.holder.nonce;
    });
    if (matching == claims.end()) {
      claims.push_back({&key});
    } else {
      matching->push_back(&key);
    }
  }
  return claims;
}

std::uint32_t MaskOfNode(int node) { return 1U << static_cast<unsigned>(node); }

LockVerdict::Claim PublicClaim(const KeyList& claim) {
  using Kind = LockVerdict::Claim::Kind;
  const LockKey& key = *claim[0];
  LockVerdict::Claim result{.owner = key.holder.owner, .nodes = static_cast<int>(claim.size())};
  std::chrono::milliseconds longest_ttl{0};
  for (const LockKey* each : claim) {
    result.node_mask |= MaskOfNode(each->node);
    longest_ttl = std::max(longest_ttl, each->ttl);
  }
  if (longest_ttl != kNoExpiry) result.remaining = longest_ttl;
  if (key.kind == LockKey::Kind::kExclusive) {
    result.id = GrantId(key.holder.nonce);
    result.is_kept = core::IsTokenOfKeptLock(key.holder.nonce);
  }
  if (key.kind == LockKey::Kind::kForeign) {
    result.kind = Kind::kForeign;
    result.owner = key.foreign_type;
  }
  if (key.is_shared()) result.kind = key.max_holders == 0 ? Kind::kReaders : Kind::kPermits;
  return result;
}

// Returns the item with the `rank`-th largest `member`, where rank 1 is the largest. `items` holds
// pointers, and is reordered.
template <class Items, class Member>
auto NthLargest(Items& items, int rank, Member member) {
  std::ranges::sort(items, [&](auto* a, auto* b) { return a->*member > b->*member; });
  return items[static_cast<std::size_t>(rank - 1)];
}

// Derives `lock.since` from a grant's fencing counter, keeping the earliest time. The counter is
// the Unix time of the grant in microseconds, unless an earlier counter was larger. So a counter
// that is no plausible time is ignored.
void RecordGrantTime(std::uint64_t counter, LockVerdict& lock) {
  using std::chrono::microseconds;
  constexpr auto kEarliest = std::chrono::sys_days(std::chrono::year(2020) / 1 / 1);
  constexpr std::chrono::minutes kClockSkew{1};
  const std::chrono::sys_time<microseconds> time{microseconds(static_cast<std::int64_t>(counter))};
  const auto now = std::chrono::floor<microseconds>(std::chrono::system_clock::now());
  if (time < kEarliest || time > now + kClockSkew) return;
  lock.since = std::min(lock.since.value_or(time), time);
}

void DecideExclusive(const KeyList& claim, const LockVoters& voters, LockVerdict& lock) {
  absl::InlinedVector<std::uint64_t, kUsualMaxNodes> counters;
  for (const LockKey* key : claim) counters.push_back(key->holder.counter);
  std::ranges::sort(counters);
  lock.state = LockVerdict::State::kHeld;
  lock.holder = claim[0]->holder.owner;
  lock.without_spare = voters.LacksSpareNode(NodesWith(claim));
  // The holder's fencing token is the largest counter in the quorum that granted the lock, but it
  // is unknown which quorum that was. So the token is certain only if every possible quorum
  // includes the largest counter.
  if (counters[static_cast<std::size_t>(voters.quorum - 1)] == counters.back()) {
    lock.fence = counters.back();
  }
  RecordGrantTime(counters.front(), lock);
}

// Adds each reader or permit that a quorum of the keys lists to `lock.leases`. Different holders
// may have different quorums.
void AddSharedHolders(const KeyList& claim, const LockVoters& voters, LockVerdict& lock) {
  using Identity = std::tuple<int, std::string_view, std::string_view>;  // Slot, owner and nonce.
  struct Grant {
    std::vector<const KeyHolder*> copies;  // One from each node that lists the holder.
    core::NodeSet voting_nodes;            // Leaves out the nodes that have only reserved the slot.
  };
  std::map<Identity, Grant> grants;
  for (const LockKey* key : claim) {
    for (const KeyHolder& holder : key->holders) {
      Grant& grant = grants[Identity(holder.slot, holder.owner, holder.nonce)];
      grant.copies.push_back(&holder);
      if (!holder.is_reservation) grant.voting_nodes.set(key->node);
    }
  }
  for (auto& [identity, grant] : grants) {
    if (std::ssize(grant.copies) < voters.quorum) continue;
    const KeyHolder& holder = *NthLargest(grant.copies, voters.quorum, &KeyHolder::ttl);
    const bool without_spare = voters.LacksSpareNode(grant.voting_nodes);
    lock.leases.push_back(
        {holder.owner, holder.slot, holder.ttl, GrantId(holder.nonce), without_spare});
    lock.without_spare = lock.without_spare || without_spare;
    RecordGrantTime(holder.counter, lock);
  }
}

struct PermitLimit {
  int max_holders = 0;
  int key_count = 0;  // How many keys have this number of permits.
};

// Returns the number of permits that most keys have. The keys can differ, because a node may have
// missed a resize.
PermitLimit MostCommonLimit(const KeyList& keys) {
  std::map<int, int> key_count_by_limit;
  PermitLimit most_common;
  for (const LockKey* key : keys) {
    int& key_count = key_count_by_limit[key->max_holders];
    ++key_count;
    if (key_count > most_common.key_count) most_common = {key->max_holders, key_count};
  }
  return most_common;
}

// Decides about a lock for which a quorum has readers, or permits. Leaves the state unknown if no
// single reader or permit has a quorum.
void DecideShared(KeyList claim, const LockVoters& voters, LockVerdict& lock) {
  const auto lists_all_holders = [](const LockKey* key) {
    return std::ssize(key->holders) >= key->holder_count;
  };
  if (std::ranges::all_of(claim, lists_all_holders)) {
    AddSharedHolders(claim, voters, lock);
    lock.holders = static_cast<int>(lock.leases.size());
  } else {
    // Incomplete lists cannot be compared holder by holder. So one key stands for all: the one with
    // the largest number of holders that a quorum reaches.
    const LockKey* const representative = NthLargest(claim, voters.quorum, &LockKey::holder_count);
    AddSharedHolders({representative}, {.keys = {}, .quorum = 1}, lock);
    lock.holders = representative->holder_count;
    lock.without_spare = voters.LacksSpareNode(NodesWith(claim, lock.holders));
  }
  if (lock.holders == 0) return;
  lock.state = LockVerdict::State::kHeld;
  lock.max_holders = MostCommonLimit(claim).max_holders;
  lock.holder = core::HoldersText(lock.holders, lock.max_holders);
}

// Decides about a lock that has no known holder. It is free, or split among several attempts, or
// its state stays unknown because too many nodes are silent.
void DecideUnheld(std::span<const LockKey> keys, int quorum, LockVerdict& lock) {
  KeyList all_keys;
  for (const LockKey& key : keys) all_keys.push_back(&key);
  lock.remaining = NthLargest(all_keys, /*rank=*/1, &LockKey::ttl)->ttl;
  if (lock.free_nodes >= quorum) {
    lock.state = LockVerdict::State::kFree;
    const PermitLimit limit = MostCommonLimit(all_keys);
    if (limit.key_count >= quorum) lock.max_holders = limit.max_holders;
    return;
  }
  int largest_claim = 0;
  for (const LockVerdict::Claim& claim : lock.claims) {
    largest_claim = std::max(largest_claim, claim.nodes);
  }
  const bool may_be_held = lock.silent_nodes > 0 && largest_claim + lock.silent_nodes >= quorum;
  const bool has_enough_answers = lock.nodes - lock.silent_nodes >= quorum;
  if (has_enough_answers && !may_be_held) lock.state = LockVerdict::State::kSplit;
}

}  // namespace

std::uint64_t GrantId(const std::string& nonce) { return absl::HashOf(nonce); }

const LockVerdict::Claim& HoldersClaim(const LockVerdict& lock) {
  return *std::ranges::max_element(lock.claims, {}, &LockVerdict::Claim::nodes);
}

core::NodeSet NodesOf(const LockVerdict::Claim& claim) {
  core::NodeSet nodes;
  for (int node = 0; node < core::kMaxNodes; ++node) {
    if ((claim.node_mask & MaskOfNode(node)) != 0) nodes.set(node);
  }
  return nodes;
}

LockVerdict DecideHolder(std::string name, std::span<const LockKey> keys, int quorum) {
  LockVerdict lock{.name = std::move(name), .nodes = static_cast<int>(keys.size())};
  if (keys.empty()) return lock;
  for (const LockKey& key : keys) {
    if (key.kind == LockKey::Kind::kNone) {
      ++lock.free_nodes;
    } else if (!key.exists()) {
      ++lock.silent_nodes;
    }
  }
  for (KeyList& claim : GroupByClaim(keys)) {
    lock.claims.push_back(PublicClaim(claim));
    if (std::ssize(claim) < quorum) continue;
    if (claim[0]->kind == LockKey::Kind::kExclusive) DecideExclusive(claim, {keys, quorum}, lock);
    if (claim[0]->kind == LockKey::Kind::kForeign) lock.state = LockVerdict::State::kForeign;
    if (claim[0]->is_shared()) DecideShared(claim, {keys, quorum}, lock);
    lock.remaining = NthLargest(claim, quorum, &LockKey::ttl)->ttl;
    if (lock.claims.back().is_kept && lock.remaining != kNoExpiry) {
      const auto now = std::chrono::system_clock::now();
      lock.kept_until = std::chrono::floor<std::chrono::milliseconds>(now) + *lock.remaining;
    }
  }
  if (lock.state == LockVerdict::State::kUnknown) DecideUnheld(keys, quorum, lock);
  if (lock.remaining == kNoExpiry) lock.remaining.reset();
  return lock;
}

}  // namespace holdfast::admin

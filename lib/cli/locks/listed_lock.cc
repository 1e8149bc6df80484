#include "cli/locks/listed_lock.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "cli/report.h"
#include "lock/core/share.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

// The keys of one holder, of all readers, of all permits, or of all foreign programs.
struct Claim {
  const LockKey* key = nullptr;  // The first one.
  std::vector<milliseconds> ttls = {};
  std::vector<std::uint64_t> counters = {};
  std::vector<Holders> holders = {};

  bool Has(const LockKey& other) const {
    return other.kind == key->kind && other.token == key->token &&
           (other.holders.max_holders == 0) == (key->holders.max_holders == 0);
  }
  std::size_t size() const { return ttls.size(); }
};

std::vector<Claim> ClaimsIn(std::span<const LockKey> keys) {
  std::vector<Claim> claims;
  for (const LockKey& key : keys) {
    if (key.kind == LockKey::Kind::kNone || key.kind == LockKey::Kind::kSilent) continue;
    auto claim = std::find_if(claims.begin(), claims.end(),
                              [&](const Claim& other) { return other.Has(key); });
    if (claim == claims.end()) claim = claims.insert(claim, {.key = &key});
    claim->ttls.push_back(key.ttl.value_or(milliseconds::max()));
    claim->counters.push_back(key.counter);
    if (key.kind == LockKey::Kind::kShared) claim->holders.push_back(key.holders);
  }
  return claims;
}

std::optional<milliseconds> Finite(milliseconds ttl) {
  return ttl == milliseconds::max() ? std::nullopt : std::optional(ttl);
}

// The fence is the largest counter of the quorum that decided. If the nodes differ, it is only
// known if each quorum has the largest one.
std::uint64_t FenceOf(std::vector<std::uint64_t> counters, std::size_t quorum) {
  std::sort(counters.begin(), counters.end());
  return counters[quorum - 1] == counters.back() ? counters.back() : 0;
}

// A counter is the time of the grant in microseconds, unless an earlier counter was larger.
std::optional<std::chrono::sys_time<std::chrono::microseconds>> TimeOf(std::uint64_t counter) {
  constexpr auto kEarliest = std::chrono::sys_days(std::chrono::year(2020) / 1 / 1);
  constexpr std::chrono::minutes kClocksDiffer{1};
  const std::chrono::sys_time<std::chrono::microseconds> time{
      std::chrono::microseconds(static_cast<std::int64_t>(counter))};
  const auto latest =
      std::chrono::floor<std::chrono::microseconds>(std::chrono::system_clock::now()) +
      kClocksDiffer;
  return time >= kEarliest && time <= latest ? std::optional(time) : std::nullopt;
}

std::string OwnerText(const Claim& claim) {
  if (claim.key->kind == LockKey::Kind::kForeign) return "another program";
  if (claim.key->kind == LockKey::Kind::kShared) {
    return claim.key->holders.max_holders == 0 ? "readers" : "permits";
  }
  const std::string owner = Printable(std::string(claim.key->owner));
  return owner.empty() ? "somebody without a name" : owner;
}

// Returns "2 of 5 nodes have a key of alice, 1 of bob".
std::string ClaimsText(const std::vector<Claim>& claims, std::size_t nodes) {
  std::string text;
  for (const Claim& claim : claims) {
    if (text.empty()) {
      text = absl::StrCat(claim.size(), " of ", nodes, " nodes ",
                          claim.size() == 1 ? "has" : "have", " a key of ", OwnerText(claim));
    } else {
      absl::StrAppend(&text, ", ", claim.size(), " of ", OwnerText(claim));
    }
  }
  return text;
}

bool TakeHolders(Holders holders, ListedLock& lock) {
  if (holders.count == 0) return false;
  lock.state = Verdict::State::kHeld;
  lock.holder = core::HoldersText(holders.count, holders.max_holders);
  for (const Holder& holder : holders.listed) {
    const auto since = TimeOf(holder.counter);
    if (since && (!lock.since || since < lock.since)) lock.since = since;
  }
  lock.holders = std::move(holders);
  return true;
}

// Returns false if the keys are of readers or permits of which none has a quorum.
bool TakeHolder(const Claim& claim, std::size_t quorum, ListedLock& lock) {
  std::vector<milliseconds> ttls = claim.ttls;
  std::sort(ttls.begin(), ttls.end(), std::greater<>());
  lock.remaining = Finite(ttls[quorum - 1]);  // Until fewer than a quorum of the keys are left.
  if (claim.key->kind == LockKey::Kind::kForeign) {
    lock.state = Verdict::State::kForeign;
    lock.note = absl::StrCat("taken by a ", std::string(claim.key->type), " of another program");
    return true;
  }
  if (claim.key->kind == LockKey::Kind::kShared) {
    return TakeHolders(AgreedHolders(claim.holders, quorum), lock);
  }
  lock.state = Verdict::State::kHeld;
  lock.holder = std::string(claim.key->owner);
  lock.fence = FenceOf(claim.counters, quorum);
  lock.since = TimeOf(*std::min_element(claim.counters.begin(), claim.counters.end()));
  return true;
}

// Fills in `lock` for a name that no quorum agrees on.
void TakeRest(const std::vector<Claim>& claims, std::span<const LockKey> keys, std::size_t quorum,
              ListedLock& lock) {
  const auto count = [&](LockKey::Kind kind) {
    return static_cast<std::size_t>(std::count_if(
        keys.begin(), keys.end(), [kind](const LockKey& key) { return key.kind == kind; }));
  };
  const std::size_t silent = count(LockKey::Kind::kSilent);
  std::size_t most = 0;
  milliseconds last{0};
  for (const Claim& claim : claims) {
    most = std::max(most, claim.size());
    last = std::max(last, *std::max_element(claim.ttls.begin(), claim.ttls.end()));
  }
  lock.remaining = Finite(last);
  const std::string who = ClaimsText(claims, keys.size());
  const bool of_lock = std::any_of(claims.begin(), claims.end(), [](const Claim& claim) {
    return claim.key->kind != LockKey::Kind::kForeign;
  });
  if (count(LockKey::Kind::kNone) >= quorum) {
    lock.state = Verdict::State::kFree;
    lock.note = absl::StrCat("free: ", who, of_lock ? ", from an attempt or a lost lock" : "");
  } else if (silent > 0 && most + silent >= quorum) {
    lock.note = absl::StrCat("perhaps held: ", who, "; ", silent,
                             silent == 1 ? " does not vote" : " do not vote");
  } else {
    lock.state = Verdict::State::kSplit;
    lock.note = "held by nobody, but not free: " + who;
  }
}

}  // namespace

std::optional<ListedLock> JudgeKeys(const std::string& name, std::span<const LockKey> keys,
                                    int quorum) {
  const std::vector<Claim> claims = ClaimsIn(keys);
  if (claims.empty()) return std::nullopt;
  const auto needed = static_cast<std::size_t>(quorum);
  ListedLock lock{.name = name};
  const auto holder = std::find_if(claims.begin(), claims.end(),
                                   [&](const Claim& claim) { return claim.size() >= needed; });
  if (holder == claims.end() || !TakeHolder(*holder, needed, lock)) {
    TakeRest(claims, keys, needed, lock);
  }
  return lock;
}

}  // namespace holdfast::cli

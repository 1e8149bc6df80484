// Client::PrepareBreak and Client::Break. A break removes only the keys that the plan has seen,
// and none that an attempt can still use (rule 10).
#include <algorithm>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/core/scripts/scripts.h"
#include "net/clock.h"

namespace holdfast::detail {

// The keys of a lock: for the value of each, the nodes that have it.
struct BreakTargets {
  using Values = std::map<std::string, core::NodeSet>;

  std::string name;
  core::TimePoint read_at = {};
  bool taken = false;                  // Holdfast or another program held the lock.
  Values tokens = {};                  // Of Holdfast's grants.
  Values digests = {};                 // Of the keys of other programs.
  std::set<std::string> holders = {};  // Those of the tokens and digests that held the lock.
};

}  // namespace holdfast::detail

namespace holdfast::admin {
namespace {

using Values = detail::BreakTargets::Values;

// Keeps the values that one of their nodes also has in `plan`. The keys of `holders` are kept on
// any node, because a repair may have put them there.
void KeepPlanned(Values& values, const Values& plan, const std::set<std::string>& holders) {
  std::erase_if(values, [&](const auto& value) {
    if (holders.contains(value.first)) return false;
    const auto planned = plan.find(value.first);
    return planned == plan.end() || (planned->second & value.second).none();
  });
}

bool IsTaken(const LockVerdict& lock) {
  return lock.state == LockVerdict::State::kHeld || lock.state == LockVerdict::State::kForeign;
}

// Beside a holder, the keys of attempts stay: they end with their attempts, or with a second break.
void KeepHolders(const LockVerdict& lock, int quorum, detail::BreakTargets& found) {
  // An attempt at a permit may have a quorum of keys, but with different slots.
  std::set<std::uint64_t> leases;
  for (const LockVerdict::Lease& lease : lock.leases) leases.insert(lease.id);
  std::erase_if(found.tokens, [&](const auto& token) {
    const std::uint64_t id = GrantId(token.first.substr(0, core::kNonceDigits));
    return token.second.count() < quorum || (lock.holders > 0 && !leases.contains(id));
  });
  if (lock.state == LockVerdict::State::kHeld) found.digests.clear();
  for (const Values* values : {&found.tokens, &found.digests}) {
    for (const auto& [value, nodes] : *values) {
      if (nodes.count() >= quorum) found.holders.insert(value);
    }
  }
}

// Returns the time after which no node executes a request that was sent before. Most clients have
// the default timeout, whatever this client has. No attempt outlasts its ttl.
core::nanoseconds LongestAttempt(const ClientOptions& options) {
  constexpr core::milliseconds kRoundTrip{500};  // A deadline may be late by this much (rule 4).
  const auto timeout = std::max(options.command_timeout, ClientOptions().command_timeout);
  return std::min(timeout, options.max_ttl) + kRoundTrip;
}

class Breaker final : public Operation {
 public:
  Breaker(detail::ClientState& client, const std::string& name)
      : Operation(client), group_(client.GroupOf(name)), found_{name} {}

  void Prepare(detail::AdminCalls::Done<BreakPlan> done) {
    ReadAll("", [this, done = std::move(done)](absl::StatusOr<LockVerdict> lock) mutable {
      if (!lock.ok()) return done(lock.status());
      found_.read_at = net::Now();
      found_.taken = IsTaken(*lock);
      if (found_.taken) KeepHolders(*lock, quorum_, found_);
      done(BreakPlan{*std::move(lock), Missing(), std::make_shared<detail::BreakTargets>(found_)});
    });
  }

  void Remove(const detail::BreakTargets& plan, detail::AdminCalls::Done<BreakResult> done) {
    plan_ = plan;
    done_ = std::move(done);
    if (!plan_.taken) {
      for (const auto& [token, nodes] : plan_.tokens) attempts_.push_back(token);
    }
    Examine();
  }

 private:
  using Verdict = absl::AnyInvocable<void(absl::StatusOr<LockVerdict>)>;
  // A release ends with the quorum's answers, so a slower node may need further round trips.
  static constexpr int kMostRounds = 8;

  core::Query QueryWith(std::vector<std::string> arguments) const {
    return {&core::kBreakScript, {prefix() + found_.name}, std::move(arguments)};
  }

  // Removes the holders of the plan at once, and other keys when their attempts cannot win any
  // more.
  void Examine() {
    const auto pause = plan_.read_at + LongestAttempt(client().options()) - net::Now();
    ReadAll("", [this, pause](absl::StatusOr<LockVerdict> lock) {
      if (!lock.ok()) return done_(lock.status());
      KeepPlanned(found_.tokens, plan_.tokens, plan_.holders);
      KeepPlanned(found_.digests, plan_.digests, {});
      std::erase_if(found_.tokens, [&](const auto& each) { return waiting_.contains(each.first); });
      const auto is_attempt = [&](const auto& each) { return !plan_.holders.contains(each.first); };
      std::erase_if(found_.digests, [&](const auto& each) {
        return is_attempt(each) && each.second.count() >= quorum_;
      });
      const bool won_since = !plan_.taken && IsTaken(*lock);
      if (won_since || (found_.tokens.empty() && found_.digests.empty())) {
        return done_(BreakResult{false, *std::move(lock), Missing()});
      }
      if (pause.count() > 0 && (!plan_.taken || std::ranges::any_of(found_.digests, is_attempt))) {
        return client().RunStepAfter(pause, group_,
                                     [this, self = shared_from_this()](auto&, auto) { Examine(); });
      }
      attempts_.clear();
      plan_.tokens = found_.tokens;
      Release(found_.tokens, found_.digests);
    });
  }

  // Reads the lock into `keys_` and `found_`, with the holders behind the nonce `after`. Many
  // holders take several pages.
  void ReadAll(const std::string& after, Verdict done) {
    std::vector<std::string> arguments = {after};
    if (after.empty()) {
      waiting_.clear();
      for (const auto& token : attempts_) arguments.push_back(token.substr(0, core::kNonceDigits));
    }
    Send(group_, QueryWith(std::move(arguments)),
         [this, after, done = std::move(done)](const core::QueryResult& result) mutable {
           if (after.empty()) found_ = {found_.name};
           const std::string next = AddPage(result, after.empty());
           if (next > after) return ReadAll(next, std::move(done));
           quorum_ = result.quorum;
           done(Finish());
         });
  }

  // Returns the nonce behind which the next page begins, or "" after the last page.
  std::string AddPage(const core::QueryResult& result, bool first) {
    const std::vector<LockKey> page = ReadKeys(result);
    if (first) keys_ = page;
    std::string next;
    for (int node = 0; node < std::ssize(page); ++node) {
      const LockKey& key = page[node];
      if (first && key.kind == LockKey::Kind::kForeign) {
        found_.digests[std::string(result.nodes[node].reply[2].text())].set(node);
      }
      const std::string_view waiting = result.nodes[node].reply[3].text();
      for (std::size_t i = 0; i < std::min(waiting.size(), attempts_.size()); ++i) {
        if (waiting[i] == '1') waiting_.insert(attempts_[i]);
      }
      std::vector<KeyHolder>& known = keys_[node].holders;
      for (const KeyHolder& holder : key.holders) {
        if (!known.empty() && holder.nonce > known.back().nonce) known.push_back(holder);
      }
      if (!key.more || key.holders.empty()) continue;
      if (next.empty() || key.holders.back().nonce < next) next = key.holders.back().nonce;
    }
    return next;
  }

  absl::StatusOr<LockVerdict> Finish() {
    RETURN_IF_ERROR(CheckAnswers(found_.name));
    for (int node = 0; node < std::ssize(keys_); ++node) {
      LockKey& key = keys_[node];
      if (key.count > 0 && key.holders.empty()) {
        return absl::PermissionDeniedError(
            found_.name +
            ": to remove readers or permits, the user needs the permissions +hdel and +hgetall");
      }
      key.count = static_cast<int>(key.holders.size());
      if (key.kind == LockKey::Kind::kExclusive) found_.tokens[key.holder.nonce].set(node);
      // A release goes by the nonce alone. So the token of a reader also serves for a permit, on
      // whose slot the nodes may differ.
      for (const KeyHolder& each : key.holders) {
        found_.tokens[each.nonce + core::TokenSuffix(0)].set(node);
      }
    }
    return DecideHolder(found_.name, keys_, quorum_);
  }

  // Holdfast's locks are released rather than deleted, so that the next waiter gets the lock.
  void Release(const Values& tokens, const Values& digests) {
    ++rounds_;
    pending_ = tokens.size() + 1;
    Post(group_, [this, tokens](core::Engine& engine, core::TimePoint now) {
      for (const auto& [token, nodes] : tokens) {
        const core::LeaseId lease = engine.Attach(std::span(&plan_.name, 1), token, now);
        auto count = [this, self = shared_from_this()](absl::Status status) {
          if (!status.ok() && !IsLost(status)) error_ = std::move(status);
          CountRelease();
        };
        engine.Release(lease, std::move(count), now);
      }
    });
    std::vector<std::string> arguments = {"g"};  // No nonce follows, so no holder is listed.
    for (const auto& [digest, nodes] : digests) arguments.push_back(digest);
    Send(group_, QueryWith(std::move(arguments)), [this](auto&&) { CountRelease(); });
  }

  void CountRelease() {
    if (--pending_ == 0) CheckRemoval();
  }

  // Releases again while a node has a key, since a live holder repairs its lock. The key of another
  // program is deleted only once, because its next holder may write the same value.
  void CheckRemoval() {
    ReadAll("", [this](absl::StatusOr<LockVerdict> lock) {
      if (!lock.ok()) return done_(lock.status());
      Values& left = found_.tokens;
      KeepPlanned(left, plan_.tokens, plan_.holders);
      if (left.empty()) return done_(BreakResult{true, *std::move(lock), Missing()});
      if (rounds_ == kMostRounds) return done_(error_.ok() ? KeysRemain(left) : error_);
      Release(left, {});
    });
  }

  absl::Status KeysRemain(const Values& left) const {
    std::set<std::string> names;
    for (const auto& [token, nodes] : left) {
      for (const int node : nodes) names.insert(NameOf(group_, node));
    }
    return absl::UnavailableError(absl::StrCat(
        "keys of the lock remain on ", absl::StrJoin(names, ", "),
        ": check the user's ACL permissions there, stop the holder, and break the lock again"));
  }

  const int group_;
  int quorum_ = 0;
  detail::BreakTargets found_;
  std::vector<LockKey> keys_;
  detail::BreakTargets plan_;
  std::vector<std::string> attempts_;  // The tokens of the plan, if none of them held the lock.
  std::set<std::string> waiting_;      // Those of them that a node may still hand the lock to.
  detail::AdminCalls::Done<BreakResult> done_;
  std::size_t pending_ = 0;
  int rounds_ = 0;
  absl::Status error_;  // Of the last release that failed.
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void AdminCalls::PrepareBreak(ClientState& client, const std::string& name, Done<BreakPlan> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (!status.ok()) return done(std::move(status));
  std::make_shared<admin::Breaker>(client, name)->Prepare(std::move(done));
}

void AdminCalls::Break(ClientState& client, const BreakPlan& plan, Done<BreakResult> done) {
  if (!plan.targets) {
    return done(absl::InvalidArgumentError("Break needs a plan from PrepareBreak"));
  }
  if (absl::Status status = client.CheckWritable(); !status.ok()) return done(std::move(status));
  std::make_shared<admin::Breaker>(client, plan.targets->name)
      ->Remove(*plan.targets, std::move(done));
}

}  // namespace holdfast::detail

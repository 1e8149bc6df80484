// Client::PrepareBreak and Client::Break, which remove a lock by force.
//
// PrepareBreak reads the lock's keys into a plan, and Break removes only what that plan has seen. A
// key may also belong to an attempt: a client's request for the lock that has no quorum yet. Such a
// key must stay while the attempt can still succeed. Otherwise its node could vote for a second
// attempt, and both could get the lock (rule 10).
//
// A key of Holdfast is identified by its release token, which begins with the holder's random
// nonce. A key of another program is identified by a digest of its value.
#include <algorithm>
#include <cstddef>
#include <map>
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/status.h"
#include "holdfast/detail/admin_calls.h"
#include "lock/admin/leftovers.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/admin/workers.h"
#include "net/clock.h"
#include "scripts/scripts.h"

namespace holdfast::detail {

// The keys that one reading of a lock has found.
struct BreakTargets {
  // Maps a release token or a digest to the nodes that have such a key.
  using NodesByValue = std::map<std::string, core::NodeSet>;

  std::string name;
  core::TimePoint read_at = {};
  bool was_held = false;      // Whether anybody held the lock, through Holdfast or another program.
  NodesByValue tokens = {};   // The keys that Holdfast has written.
  NodesByValue digests = {};  // The keys that other programs have written.
  // Those tokens and digests that had a quorum, and so held the lock.
  std::set<std::string> holders = {};
};

}  // namespace holdfast::detail

namespace holdfast::admin {
namespace {

using NodesByValue = detail::BreakTargets::NodesByValue;

// The elements of the reply of break.lua that follow the lock's key (see KeyReply).
struct BreakReply {
  // The digest of the key's value. It is empty if there is no key, or it has readers or permits.
  static constexpr std::size_t kDigest = 2;
  // A string with one character for each attempt that the request has named. The character is
  // kIsQueued if the attempt is in the node's queue, and may still be handed the lock.
  static constexpr std::size_t kQueuedFlags = 3;
  static constexpr char kIsQueued = '1';
};

// break.lua lists the readers or permits whose nonces sort after its first argument. Nonces are
// hexadecimal, so the first of these values lists all, and the second none.
constexpr char kBeforeAllNonces[] = "";
constexpr char kAfterAllNonces[] = "g";

// Removes the tokens or digests from `found` that the plan does not cover. It covers one if it has
// seen it on at least one of the same nodes. It covers `holders` on any node, because a live holder
// restores its key on the nodes that lack it.
void KeepPlanned(NodesByValue& found, const NodesByValue& plan,
                 const std::set<std::string>& holders) {
  std::erase_if(found, [&](const auto& entry) {
    const auto& [value, nodes] = entry;
    if (holders.contains(value)) return false;
    const auto planned = plan.find(value);
    return planned == plan.end() || (planned->second & nodes).none();
  });
}

bool IsHeldByAnybody(const LockVerdict& lock) {
  return lock.state == LockVerdict::State::kHeld || lock.state == LockVerdict::State::kForeign;
}

// For a lock that is held, reduces `found.tokens` to the holders, and fills in `found.holders`. The
// keys of attempts are left on the nodes: they go when their attempts end, or with a second break.
void KeepHolders(const LockVerdict& lock, int quorum, detail::BreakTargets& found) {
  // For a permit, a quorum of keys is not enough, because the nodes may have granted different
  // slots. So a reader or permit counts as a holder only if the verdict lists it.
  std::set<std::uint64_t> shared_holder_ids;
  for (const LockVerdict::Lease& lease : lock.leases) shared_holder_ids.insert(lease.id);
  const bool is_shared = lock.holders > 0;
  std::erase_if(found.tokens, [&](const auto& entry) {
    const auto& [token, nodes] = entry;
    const std::uint64_t id = GrantId(token.substr(0, core::kNonceDigits));
    return nodes.count() < quorum || (is_shared && !shared_holder_ids.contains(id));
  });
  if (lock.state == LockVerdict::State::kHeld) found.digests.clear();
  for (const NodesByValue* values : {&found.tokens, &found.digests}) {
    for (const auto& [value, nodes] : *values) {
      if (nodes.count() >= quorum) found.holders.insert(value);
    }
  }
}

// Carries out one call: MakePlan() for PrepareBreak, or Remove() for Break.
class Breaker final : public Operation {
 public:
  Breaker(detail::ClientState& client, const std::string& name)
      : Operation(client), group_(client.GroupOf(name)), found_{name} {}

  void MakePlan(detail::AdminDone<BreakPlan> done) {
    ReadLock(kBeforeAllNonces, [this,
                                done = std::move(done)](absl::StatusOr<LockVerdict> lock) mutable {
      if (!lock.ok()) {
        done(lock.status());
        return;
      }
      found_.read_at = net::Now();
      found_.was_held = IsHeldByAnybody(*lock);
      if (found_.was_held) KeepHolders(*lock, quorum_, found_);
      BreakPlan plan = {.missing = MissingNodes(),
                        .targets = std::make_shared<detail::BreakTargets>(found_)};
      auto finish = [plan = std::move(plan), done = std::move(done)](LockVerdict verdict) mutable {
        plan.lock = std::move(verdict);
        done(std::move(plan));
      };
      FindWorker(client(), *std::move(lock), keys_, std::move(finish));
    });
  }

  void Remove(const detail::BreakTargets& plan, detail::AdminDone<BreakResult> done) {
    plan_ = plan;
    done_ = std::move(done);
    if (!plan_.was_held) {
      for (const auto& [token, nodes] : plan_.tokens) attempts_.push_back(token);
    }
    DecideWhatToRemove();
  }

 private:
  using VerdictCallback = absl::AnyInvocable<void(absl::StatusOr<LockVerdict>)>;
  // How often the keys are released and read again before the break fails. A release completes with
  // the answers of a quorum, so a slower node may still show its key for a few round trips.
  static constexpr int kMaxRemovalRounds = 8;

  core::Query QueryWith(std::vector<std::string> arguments) const {
    return {&core::kBreakScript, {key_prefix() + found_.name}, std::move(arguments)};
  }

  // Reads the lock again, and decides what to remove. The plan's holders are removed at once. Other
  // keys are removed only after a wait, when their attempts cannot succeed any more.
  void DecideWhatToRemove() {
    const auto remaining_wait = plan_.read_at + LongestAttempt(client().options()) - net::Now();
    ReadLock(kBeforeAllNonces, [this, remaining_wait](absl::StatusOr<LockVerdict> lock) {
      if (!lock.ok()) {
        done_(lock.status());
        return;
      }
      KeepPlanned(found_.tokens, plan_.tokens, plan_.holders);
      KeepPlanned(found_.digests, plan_.digests, /*holders=*/{});
      // An attempt that waits in a queue can still succeed, so its keys stay.
      std::erase_if(found_.tokens,
                    [&](const auto& entry) { return queued_attempts_.contains(entry.first); });
      // An attempt of another program that has reached a quorum since the plan keeps its keys too.
      const auto was_attempt = [&](const auto& entry) {
        return !plan_.holders.contains(entry.first);
      };
      std::erase_if(found_.digests, [&](const auto& entry) {
        return was_attempt(entry) && entry.second.count() >= quorum_;
      });

      const bool was_acquired_since_plan = !plan_.was_held && IsHeldByAnybody(*lock);
      const bool has_nothing_to_remove = found_.tokens.empty() && found_.digests.empty();
      if (was_acquired_since_plan || has_nothing_to_remove) {
        done_(BreakResult{/*removed=*/false, *std::move(lock), MissingNodes()});
        return;
      }
      const bool would_remove_attempts =
          !plan_.was_held || std::ranges::any_of(found_.digests, was_attempt);
      if (would_remove_attempts && remaining_wait.count() > 0) {
        client().RunStepAfter(
            remaining_wait, group_,
            [this, self = shared_from_this()](auto&, auto) { DecideWhatToRemove(); });
        return;
      }
      attempts_.clear();
      plan_.tokens = found_.tokens;
      Release(found_.tokens, found_.digests);
    });
  }

  // Reads the lock into `keys_` and `found_`, and passes the verdict to `done`. Many readers or
  // permits take several pages. The reading starts with those whose nonces sort after
  // `after_nonce`.
  void ReadLock(const std::string& after_nonce, VerdictCallback done) {
    std::vector<std::string> arguments = {after_nonce};
    if (after_nonce == kBeforeAllNonces) {
      // The request for the first page also asks which of the attempts still wait in a queue.
      queued_attempts_.clear();
      for (const auto& token : attempts_) arguments.push_back(token.substr(0, core::kNonceDigits));
    }
    Send(group_, QueryWith(std::move(arguments)),
         [this, after_nonce, done = std::move(done)](const core::QueryResult& result) mutable {
           const bool is_first_page = after_nonce == kBeforeAllNonces;
           if (is_first_page) found_ = {found_.name};
           const std::string continue_after = AddPage(result, is_first_page);
           if (continue_after > after_nonce) {
             ReadLock(continue_after, std::move(done));
             return;
           }
           quorum_ = result.quorum;
           done(FinishReading());
         });
  }

  // Adds the nodes' replies to `keys_`, `found_.digests` and `queued_attempts_`. Returns the nonce
  // after which the next page begins, or "" if this was the last page.
  std::string AddPage(const core::QueryResult& result, bool is_first_page) {
    const std::vector<LockKey> page = ReadKeys(result);
    if (is_first_page) keys_ = page;
    std::string continue_after;
    for (int node = 0; node < std::ssize(page); ++node) {
      const LockKey& key = page[node];
      const Reply& reply = result.nodes[node].reply;
      if (is_first_page && key.kind == LockKey::Kind::kForeign) {
        found_.digests[std::string(reply[BreakReply::kDigest].text())].set(node);
      }
      const std::string_view queued_flags = reply[BreakReply::kQueuedFlags].text();
      for (std::size_t i = 0; i < std::min(queued_flags.size(), attempts_.size()); ++i) {
        if (queued_flags[i] == BreakReply::kIsQueued) queued_attempts_.insert(attempts_[i]);
      }
      // The next page starts at the same nonce on all nodes, so a node may list a holder twice.
      std::vector<KeyHolder>& collected = keys_[node].holders;
      for (const KeyHolder& holder : key.holders) {
        if (!collected.empty() && holder.nonce > collected.back().nonce) {
          collected.push_back(holder);
        }
      }
      if (!key.has_more_holders || key.holders.empty()) continue;
      const std::string& last_nonce = key.holders.back().nonce;
      if (continue_after.empty() || last_nonce < continue_after) continue_after = last_nonce;
    }
    return continue_after;
  }

  // Called after the last page. Fills in `found_.tokens`, and decides who holds the lock.
  absl::StatusOr<LockVerdict> FinishReading() {
    RETURN_IF_ERROR(CheckQuorumAnswered(found_.name));
    for (int node = 0; node < std::ssize(keys_); ++node) {
      LockKey& key = keys_[node];
      if (key.holder_count > 0 && key.holders.empty()) {
        return absl::PermissionDeniedError(
            found_.name +
            ": to remove readers or permits, the user needs the permissions +hdel and +hgetall");
      }
      key.holder_count = static_cast<int>(key.holders.size());
      if (key.kind == LockKey::Kind::kExclusive) found_.tokens[key.holder.nonce].set(node);
      // A node finds the holder to release by its nonce alone. So a permit gets a reader's token
      // too, which is the same on all nodes even if they have granted different slots.
      constexpr int kReaderSlot = 0;
      for (const KeyHolder& holder : key.holders) {
        found_.tokens[holder.nonce + core::TokenSuffix(kReaderSlot)].set(node);
      }
    }
    return DecideHolder(found_.name, keys_, quorum_);
  }

  // Removes these keys, and then calls CheckRemoval(). Holdfast's own keys are released rather than
  // deleted, so that the nodes hand the lock to the next waiter.
  void Release(const NodesByValue& tokens, const NodesByValue& digests) {
    ++removal_rounds_;
    // One release for each token, and one query for all digests.
    pending_removals_ = tokens.size() + 1;
    Post(group_, [this, tokens](core::Engine& engine, core::TimePoint now) {
      for (const auto& [token, nodes] : tokens) {
        auto on_released = [this, self = shared_from_this()](absl::Status status) {
          if (!status.ok() && !IsLost(status)) error_ = std::move(status);
          OnRemovalAnswered();
        };
        engine.Break(plan_.name, token, std::move(on_released), now);
      }
    });
    std::vector<std::string> arguments = {kAfterAllNonces};
    for (const auto& [digest, nodes] : digests) arguments.push_back(digest);
    Send(group_, QueryWith(std::move(arguments)), [this](auto&&) { OnRemovalAnswered(); });
  }

  void OnRemovalAnswered() {
    --pending_removals_;
    if (pending_removals_ == 0) CheckRemoval();
  }

  // Reads the lock again, and repeats the releases while any node has one of the planned keys,
  // since a live holder restores missing keys. The key of another program is deleted only once,
  // because its next holder may write the same value.
  void CheckRemoval() {
    ReadLock(kBeforeAllNonces, [this](absl::StatusOr<LockVerdict> lock) {
      if (!lock.ok()) {
        done_(lock.status());
        return;
      }
      NodesByValue& remaining = found_.tokens;
      KeepPlanned(remaining, plan_.tokens, plan_.holders);
      if (remaining.empty()) {
        done_(BreakResult{/*removed=*/true, *std::move(lock), MissingNodes()});
        return;
      }
      if (removal_rounds_ == kMaxRemovalRounds) {
        done_(error_.ok() ? KeysRemainError(remaining) : error_);
        return;
      }
      Release(remaining, /*digests=*/{});
    });
  }

  absl::Status KeysRemainError(const NodesByValue& remaining) const {
    std::set<std::string> names;
    for (const auto& [token, nodes] : remaining) {
      for (const int node : nodes) names.insert(NodeName(group_, node));
    }
    return absl::UnavailableError(absl::StrCat(
        "keys of the lock remain on ", absl::StrJoin(names, ", "),
        ": check the user's ACL permissions there, stop the holder, and break the lock again"));
  }

  const int group_;
  int quorum_ = 0;
  detail::BreakTargets found_;  // The result of the latest reading.
  std::vector<LockKey> keys_;   // Each node's key in the latest reading.
  detail::BreakTargets plan_;
  // The tokens in the plan, if nobody held the lock then. They belong to attempts.
  std::vector<std::string> attempts_;
  // Those of `attempts_` that wait in a node's queue, and so may still be handed the lock.
  std::set<std::string> queued_attempts_;
  detail::AdminDone<BreakResult> done_;
  std::size_t pending_removals_ = 0;
  int removal_rounds_ = 0;
  absl::Status error_;  // The error of the last release that failed.
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void AdminCalls::PrepareBreak(ClientState& client, const std::string& name,
                              AdminDone<BreakPlan> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (core::CompleteIfError(status, done)) return;
  std::make_shared<admin::Breaker>(client, name)->MakePlan(std::move(done));
}

void AdminCalls::Break(ClientState& client, const BreakPlan& plan, AdminDone<BreakResult> done) {
  if (!plan.targets) {
    done(absl::InvalidArgumentError("Break needs a plan from PrepareBreak"));
    return;
  }
  if (core::CompleteIfError(client.CheckWritable(), done)) return;
  std::make_shared<admin::Breaker>(client, plan.targets->name)
      ->Remove(*plan.targets, std::move(done));
}

}  // namespace holdfast::detail

// Client::PrepareBreak and Client::Break. A break removes only the keys that the plan has seen.
#include <algorithm>
#include <set>
#include <utility>

#include "holdfast/detail/admin_calls.h"
#include "lock/admin/judge.h"
#include "lock/admin/operation.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::detail {

struct BreakTargets {
  std::string name;
  std::set<std::string> tokens = {};   // Of all holders and attempts.
  std::set<std::string> digests = {};  // Of the keys of other programs.
};

}  // namespace holdfast::detail

namespace holdfast::admin {
namespace {

class Breaker final : public Operation {
 public:
  Breaker(detail::ClientState& client, const std::string& name)
      : Operation(client), group_(client.GroupOf(name)), found_{name} {}

  void Prepare(detail::AdminCalls::Done<BreakPlan> done) {
    ReadAll("", [this, done = std::move(done)](absl::StatusOr<LockVerdict> lock) mutable {
      if (!lock.ok()) return done(lock.status());
      done(BreakPlan{*std::move(lock), Missing(), std::make_shared<detail::BreakTargets>(found_)});
    });
  }

  // Reads the lock and removes what is left of the plan, until nothing is left.
  void Remove(std::shared_ptr<const detail::BreakTargets> plan,
              detail::AdminCalls::Done<BreakResult> done, int tries = 0) {
    ReadAll("", [this, plan = std::move(plan), done = std::move(done),
                 tries](absl::StatusOr<LockVerdict> lock) mutable {
      if (!lock.ok()) return done(lock.status());
      std::erase_if(found_.tokens, [&](const auto& each) { return !plan->tokens.contains(each); });
      std::erase_if(found_.digests,
                    [&](const auto& each) { return !plan->digests.contains(each); });
      if (found_.tokens.empty() && found_.digests.empty()) {
        return done(BreakResult{tries > 0, *std::move(lock), Missing()});
      }
      if (tries == kMostTries) return done(std::move(error_));
      Release([this, plan, done = std::move(done), tries]() mutable {
        Remove(plan, std::move(done), tries + 1);
      });
    });
  }

 private:
  using Verdict = absl::AnyInvocable<void(absl::StatusOr<LockVerdict>)>;
  // A release ends with the quorum's answers, so a slower node may need further round trips.
  static constexpr int kMostTries = 8;

  core::Query QueryWith(std::vector<std::string> arguments) const {
    return {&core::kBreakScript, {prefix() + found_.name}, std::move(arguments)};
  }

  // Reads the lock into `keys_` and `found_`, with the holders behind the nonce `after`. Many
  // holders take several pages.
  void ReadAll(const std::string& after, Verdict done) {
    Send(group_, QueryWith({after}),
         [this, after, done = std::move(done)](const core::QueryResult& result) mutable {
           if (after.empty()) found_ = {found_.name};
           const std::string next = AddPage(result, after.empty());
           if (next > after) return ReadAll(next, std::move(done));
           done(Finish(result.quorum));
         });
  }

  // Returns the nonce behind which the next page begins, or "" after the last page.
  std::string AddPage(const core::QueryResult& result, bool first) {
    const std::vector<LockKey> page = ReadKeys(result);
    if (first) keys_ = page;
    std::string next;
    for (std::size_t node = 0; node < page.size(); ++node) {
      const LockKey& key = page[node];
      if (first && key.kind == LockKey::Kind::kForeign) {
        found_.digests.emplace(result.nodes[node].reply[2].text());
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

  absl::StatusOr<LockVerdict> Finish(int quorum) {
    if (absl::Status status = CheckAnswers(found_.name); !status.ok()) return status;
    for (LockKey& key : keys_) {
      if (key.count > 0 && key.holders.empty()) {
        return absl::PermissionDeniedError(
            found_.name +
            ": to remove readers or permits, the user needs the rights +hdel and +hgetall");
      }
      key.count = static_cast<int>(key.holders.size());
      if (key.kind == LockKey::Kind::kExclusive) found_.tokens.insert(key.holder.nonce);
      // A release goes by the nonce alone. So the token of a reader also serves for a permit, on
      // whose slot the nodes may differ.
      for (const KeyHolder& each : key.holders) {
        found_.tokens.insert(each.nonce + core::TokenSuffix(0));
      }
    }
    return JudgeLock(found_.name, keys_, quorum);
  }

  // Removes `found_`. Holdfast's locks are released, so that the next waiter gets the lock.
  void Release(absl::AnyInvocable<void()> done) {
    released_ = std::move(done);
    pending_ = found_.tokens.size() + 1;
    Post(group_, [this](core::Engine& engine, core::TimePoint now) {
      for (const std::string& token : found_.tokens) {
        const core::LeaseId lease = engine.Attach(std::span(&found_.name, 1), token, now);
        auto count = [this, self = shared_from_this()](absl::Status status) {
          if (!status.ok() && !IsLost(status)) error_ = std::move(status);
          CountRelease();
        };
        engine.Release(lease, std::move(count), now);
      }
    });
    std::vector<std::string> arguments = {"g"};  // No nonce follows, so no holder is listed.
    arguments.insert(arguments.end(), found_.digests.begin(), found_.digests.end());
    Send(group_, QueryWith(std::move(arguments)), [this](auto&&) { CountRelease(); });
  }

  void CountRelease() {
    if (--pending_ == 0) std::exchange(released_, nullptr)();
  }

  const int group_;
  detail::BreakTargets found_;
  std::vector<LockKey> keys_;
  std::size_t pending_ = 0;
  absl::AnyInvocable<void()> released_;
  absl::Status error_ = absl::UnavailableError("the nodes still have the lock");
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
      ->Remove(plan.targets, std::move(done));
}

}  // namespace holdfast::detail

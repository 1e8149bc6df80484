// Client::CheckRestart: checks whether all locks would survive the stop of any one server.
//
// The check has three steps:
//  1. It probes the nodes with a test lock. A quorum must remain without any one server. If a node
//     has just left its quarantine, the check then waits until that node accepts runs of jobs
//     again.
//  2. It lists all locks, and looks for holders at risk: those that have so few keys that one
//     server's stop could take their quorum. It repeats the listing for a while, because
//     living holders release their locks, or add keys on further nodes. A kept lock without a
//     holder stays at risk until it ends. The same listings find leftover keys (leftovers.h).
//  3. It probes the nodes again, to make sure that none has stopped in the meantime.
#include <algorithm>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <utility>

#include "absl/container/flat_hash_map.h"
#include "absl/container/inlined_vector.h"
#include "absl/hash/hash.h"
#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "holdfast/client.h"
#include "jobs/core/job_sync.h"
#include "lock/admin/leftovers.h"
#include "lock/admin/lock_verdict.h"
#include "lock/admin/operation.h"
#include "lock/admin/probed_nodes.h"
#include "lock/client_state.h"
#include "lock/core/limits.h"

namespace holdfast::admin {
namespace {

using HolderIds = absl::InlinedVector<std::uint64_t, 1>;

// Stands for holders whose ids are not known, such as readers that were only counted.
constexpr std::uint64_t kAnyHolder = 0;

// Returns the IDs of the lock's holders that could lose their quorum when one server stops. A lock
// whose state is unknown counts as having such a holder.
HolderIds HoldersAtRisk(const LockVerdict& lock) {
  HolderIds holders;
  if (!lock.without_spare && lock.state != LockVerdict::State::kUnknown) return holders;
  for (const LockVerdict::Lease& lease : lock.leases) {
    if (lease.without_spare) holders.push_back(lease.id);
  }
  if (!holders.empty()) return holders;
  if (lock.state != LockVerdict::State::kHeld || lock.holders > 0) return {kAnyHolder};
  return {HoldersClaim(lock).id};
}

// Returns why the locks forbid a restart, or "" if they do not.
std::string ObstacleAmongLocks(const RestartCheck& check) {
  const std::size_t holders = check.locks_without_spare;
  if (holders > 0) {
    return absl::StrCat(holders, holders == 1 ? " lock has" : " locks have", " no node to spare");
  }
  if (std::ranges::none_of(check.leftovers, &RestartCheck::Leftover::forbids_restart)) return "";
  return "keys without a quorum would block their names while another server is down";
}

// Finds out for how long some voting node, in any group, still refuses runs.
class RefusalReader final : public Operation {
 public:
  RefusalReader(detail::ClientState& client, detail::AdminDone<core::milliseconds> done)
      : Operation(client), done_(std::move(done)) {}

  void Read(int group) {
    if (group == client().group_count()) {
      done_(longest_);
      return;
    }
    // A node refuses the same times for all jobs, so any name shows them.
    Send(group, core::ReadJobQuery(key_prefix() + "any"), [this, group](core::QueryResult result) {
      longest_ = std::max(longest_, core::JobNodes(result).TimeUntilAllAcceptRuns());
      Read(group + 1);
    });
  }

 private:
  detail::AdminDone<core::milliseconds> done_;
  core::milliseconds longest_{0};
};

// Carries out one check. Its asynchronous steps run in sequence, and each keeps the object alive.
class RestartChecker : public std::enable_shared_from_this<RestartChecker> {
 public:
  RestartChecker(Client client, const detail::ClientState& state,
                 const RestartCheckOptions& options, detail::AdminDone<RestartCheck> done)
      : client_(std::move(client)),
        state_(state),
        settings_(state.options()),
        options_(options),
        done_(std::move(done)) {}

  void Start() { client_.Nodes(Then(&RestartChecker::Probe)); }

 private:
  using State = RestartCheck::State;
  using Clock = std::chrono::steady_clock;
  using Statuses = std::vector<NodeStatus>;
  static constexpr std::size_t kMaxReportedLocks = 5;
  static constexpr std::chrono::milliseconds kShortestPause{100};
  static constexpr char kRefusalMessage[] = "most nodes refuse this client";

  // Returns a handler that passes a result on to `step`, or ends the check with its error.
  template <class Result>
  std::function<void(absl::StatusOr<Result>)> Then(void (RestartChecker::*step)(Result)) {
    return [self = shared_from_this(), step](absl::StatusOr<Result> result) {
      if (result.ok()) {
        std::invoke(step, *self, *std::move(result));
      } else {
        self->done_(result.status());
      }
    };
  }

  void Finish(State state, std::string reason) {
    check_.state = state;
    check_.on_cluster = core::IsOneCluster(settings_);
    check_.reason = std::move(reason);
    done_(std::move(check_));
  }

  // Asks each node to grant a test lock. The status that the client has for a node is not enough,
  // because it may date from before a restart of that node.
  void Probe(Statuses /*settled*/) { client_.Probe(Then(&RestartChecker::OnVotes)); }

  void OnVotes(std::vector<NodeVote> votes) {
    votes_ = std::move(votes);
    client_.Nodes(Then(&RestartChecker::OnNodes));
  }

  void OnNodes(Statuses nodes) {
    check_.missing.clear();
    for (std::size_t i = 0; i < nodes.size(); ++i) {
      nodes[i].ready = votes_[i].vote == Vote::kGranted;
      if (!nodes[i].ready) check_.missing.push_back(votes_[i]);
    }
    const bool is_second_probe = !first_probe_.statuses().empty();
    if (is_second_probe) {
      CompareNodes(nodes);
      return;
    }
    first_probe_ =
        ProbedNodes(std::move(nodes), state_.group_count(), settings_.tolerate_forgetful);
    is_never_safe_ = !first_probe_.KeepQuorumsWithoutAnyServer(/*assume_all_vote=*/true);
    if (is_never_safe_) {
      // The answer is known, but a leftover key on one of two servers blocks its name already.
      if (first_probe_.has_several_servers() && check_.missing.empty()) {
        StartListing();
      } else {
        FinishAsNeverSafe();
      }
      return;
    }
    if (IsMajorityVote(Vote::kDenied)) check_.error = absl::PermissionDeniedError(kRefusalMessage);
    if (IsMajorityVote(Vote::kRefused)) {
      check_.error = absl::FailedPreconditionError(kRefusalMessage);
    }
    if (!check_.error.ok()) {
      Finish(State::kUnknown, kRefusalMessage);
      return;
    }
    if (!first_probe_.KeepQuorumsWithoutAnyServer(/*assume_all_vote=*/false)) {
      Finish(State::kNodes, "stopping another server would leave no quorum");
      return;
    }
    detail::ClientState& state = detail::ClientAccess::StateOf(client_);
    detail::AdminDone<core::milliseconds> list_afterwards =
        Then(&RestartChecker::StartListingAfter);
    if (core::CompleteIfError(state.CheckOpen(), list_afterwards)) return;
    std::make_shared<RefusalReader>(state, std::move(list_afterwards))->Read(/*group=*/0);
  }

  void StartListingAfter(std::chrono::milliseconds pause) {
    timer_.expires_after(pause);
    timer_.async_wait([self = shared_from_this()](asio::error_code) { self->StartListing(); });
  }

  void FinishAsNeverSafe() {
    Finish(State::kNever, first_probe_.statuses().size() == 1
                              ? "there is only one server"
                              : "there is no quorum without one of the servers");
  }

  bool IsMajorityVote(Vote vote) const {
    return 2 * std::ranges::count(votes_, vote, &NodeVote::vote) > std::ssize(votes_);
  }

  // Ends the check after the second probe. If a server has stopped since the first one, keys that
  // the listing has counted may be gone.
  void CompareNodes(const Statuses& nodes_now) {
    const auto has_stayed_up = [](const NodeStatus& before, const NodeStatus& after) {
      return !before.ready || (after.ready && after.server == before.server);
    };
    if (std::ranges::equal(first_probe_.statuses(), nodes_now, has_stayed_up)) {
      Finish(State::kSafe, "");
      return;
    }
    Finish(State::kNodes, "a node was lost or moved during the check");
  }

  void StartListing() {
    listing_began_at_ = Clock::now();
    previously_at_risk_ = std::exchange(at_risk_, {});
    check_.locks_without_spare = 0;
    check_.locks.clear();
    check_.kept_locks_at_risk = 0;
    check_.kept_locks.clear();
    leftovers_.StartListing();
    ReadPage(LockCursor("*", options_.scan_limit));
  }

  void ReadPage(const LockCursor& cursor) {
    client_.ListLocks(cursor, [self = shared_from_this(), cursor](absl::StatusOr<LockPage> page) {
      self->OnPage(cursor, std::move(page));
    });
  }

  void OnPage(const LockCursor& cursor, absl::StatusOr<LockPage> page) {
    if (!page.ok() && is_never_safe_) {
      FinishAsNeverSafe();
      return;
    }
    if (!page.ok()) {
      check_.error = page.status();
      Finish(State::kUnknown, absl::StrCat("the locks cannot be listed: ", check_.error.message()));
      return;
    }
    for (LockVerdict& lock : page->locks) {
      const ProbedNodes::Group nodes = first_probe_.group(state_.GroupOf(lock.name));
      leftovers_.Add(lock, nodes);
      if (is_never_safe_) continue;
      CountIfKeptAndAtRiskLater(lock, nodes);
      CountIfAtRisk(std::move(lock));
    }
    if (!page->done) {
      ReadPage(cursor);
      return;
    }
    leftovers_.EndListing(/*have_all_nodes_voted=*/check_.missing.empty() && page->missing.empty());
    OnListed();
  }

  // A kept lock that ends within `max_ttl` is gone before a restarted server votes again.
  void CountIfKeptAndAtRiskLater(const LockVerdict& lock, const ProbedNodes::Group& nodes) {
    if (!lock.kept_until || lock.without_spare || lock.remaining <= settings_.max_ttl) return;
    const core::NodeSet lasting = NodesOf(HoldersClaim(lock)) - nodes.MayRestartEmpty();
    if (nodes.KeepsQuorumWithoutAnyServer(lasting)) return;
    ++check_.kept_locks_at_risk;
    if (check_.kept_locks.size() < kMaxReportedLocks) check_.kept_locks.push_back(lock);
  }

  // Counts the lock if it has a holder that has been at risk since the first listing. Newer holders
  // are ignored, because on busy servers there is always one that has only just got its quorum.
  void CountIfAtRisk(LockVerdict lock) {
    HolderIds holders = HoldersAtRisk(lock);
    const std::size_t name_hash = absl::HashOf(lock.name);
    const auto previous = previously_at_risk_.find(name_hash);
    const bool is_first_listing = !give_up_at_.has_value();
    const auto is_new = [&](std::uint64_t id) {
      if (previous == previously_at_risk_.end()) return !is_first_listing;
      const auto is_same = [id](std::uint64_t old) { return old == id || old == kAnyHolder; };
      return id != kAnyHolder && std::ranges::none_of(previous->second, is_same);
    };
    holders.erase(std::remove_if(holders.begin(), holders.end(), is_new), holders.end());
    if (holders.empty()) return;
    at_risk_[name_hash] = std::move(holders);
    ++check_.locks_without_spare;
    // Kept locks are reported first, because they need the operator.
    std::vector<LockVerdict>& reported = check_.locks;
    const auto position = lock.kept_until ? reported.begin() : reported.end();
    reported.insert(position, std::move(lock));
    if (reported.size() > kMaxReportedLocks) reported.pop_back();
  }

  void OnListed() {
    const Clock::time_point now = Clock::now();
    if (!give_up_at_) give_up_at_ = now + std::min(options_.patience, settings_.max_ttl / 2);
    if (check_.locks_without_spare > 0 && now < *give_up_at_) {
      ListAgain(/*at_the_latest=*/*give_up_at_);
      return;
    }
    if (const std::optional<Clock::time_point> time = leftovers_.NeedsListingAt()) {
      ListAgain(/*at_the_latest=*/*time);
      return;
    }
    check_.leftovers = leftovers_.Take();
    if (is_never_safe_) {
      FinishAsNeverSafe();
    } else if (std::string obstacle = ObstacleAmongLocks(check_); !obstacle.empty()) {
      Finish(State::kLocks, std::move(obstacle));
    } else {
      Start();  // Probes the nodes for the second time.
    }
  }

  void ListAgain(Clock::time_point at_the_latest) {
    const Clock::time_point now = Clock::now();
    // The pause is at least as long as the listing took, so that the servers spend at most half of
    // their time on listings.
    const auto pause = std::max<Clock::duration>(now - listing_began_at_, kShortestPause);
    timer_.expires_at(std::min(now + pause, at_the_latest));
    timer_.async_wait([self = shared_from_this()](asio::error_code) { self->StartListing(); });
  }

  const Client client_;
  const detail::ClientState& state_;
  const ClientOptions& settings_;
  const RestartCheckOptions options_;
  detail::AdminDone<RestartCheck> done_;
  asio::steady_timer timer_{client_.get_executor()};
  RestartCheck check_;
  std::vector<NodeVote> votes_;
  ProbedNodes first_probe_;  // Empty until it has ended.
  bool is_never_safe_ = false;
  LeftoverFinder leftovers_{settings_};
  Clock::time_point listing_began_at_;
  // When to stop waiting for the holders at risk. Set after the first listing.
  std::optional<Clock::time_point> give_up_at_;
  // The holders at risk in the previous and the current listing, by the hash of the lock's name.
  absl::flat_hash_map<std::size_t, HolderIds> previously_at_risk_;
  absl::flat_hash_map<std::size_t, HolderIds> at_risk_;
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

void JobCalls::CheckRestart(const Client& client, const RestartCheckOptions& options,
                            AdminDone<RestartCheck> done) {
  std::make_shared<admin::RestartChecker>(client, ClientAccess::StateOf(client), options,
                                          std::move(done))
      ->Start();
}

}  // namespace holdfast::detail

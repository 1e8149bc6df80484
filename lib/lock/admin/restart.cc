// Client::CheckRestart: checks whether all locks would survive the stop of any one server.
//
// The check has three steps:
//  1. It probes the nodes with a test lock. A quorum must remain without any one server.
//  2. It lists all locks, and looks for holders at risk: those that have so few keys that one
//     server's stop could take their quorum. It repeats the listing for a while, because
//     living holders release their locks, or add keys on further nodes. A kept lock without a
//     holder stays at risk until it ends.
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
#include "holdfast/client.h"
#include "lock/admin/lock_key.h"
#include "lock/client_state.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/quorum.h"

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
  // An exclusive lock is held by the claim with the most nodes.
  const auto largest =
      std::max_element(lock.claims.begin(), lock.claims.end(),
                       [](const auto& a, const auto& b) { return a.nodes < b.nodes; });
  return {largest->id};
}

// Carries out one check. Its asynchronous steps run in sequence, and each keeps the object alive.
class RestartChecker : public std::enable_shared_from_this<RestartChecker> {
 public:
  RestartChecker(Client client, const detail::ClientState& state,
                 const RestartCheckOptions& options, detail::AdminCalls::Done<RestartCheck> done)
      : client_(std::move(client)),
        settings_(state.options()),
        group_count_(state.group_count()),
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
    const bool is_second_probe = !nodes_at_first_probe_.empty();
    if (is_second_probe) {
      CompareNodes(nodes);
      return;
    }
    if (!KeepsQuorumWithoutAnyServer(nodes, /*assume_all_vote=*/true)) {
      Finish(State::kNever, nodes.size() == 1 ? "there is only one server"
                                              : "there is no quorum without one of the servers");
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
    if (!KeepsQuorumWithoutAnyServer(nodes, /*assume_all_vote=*/false)) {
      Finish(State::kNodes, "stopping another server would leave no quorum");
      return;
    }
    nodes_at_first_probe_ = std::move(nodes);
    StartListing();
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
    if (std::ranges::equal(nodes_at_first_probe_, nodes_now, has_stayed_up)) {
      Finish(State::kSafe, "");
      return;
    }
    Finish(State::kNodes, "a node was lost or moved during the check");
  }

  // Whether every group of nodes keeps a quorum when any one server stops. `nodes` lists the nodes
  // group by group. Only those that are ready count, unless `assume_all_vote` is set.
  bool KeepsQuorumWithoutAnyServer(const std::vector<NodeStatus>& nodes,
                                   bool assume_all_vote) const {
    const int group_size = static_cast<int>(nodes.size()) / group_count_;
    const int quorum = core::QuorumSize(group_size, settings_.tolerate_forgetful);
    for (int first = 0; first < std::ssize(nodes); first += group_size) {
      const auto server_of = [&](int node) -> auto& { return nodes[first + node].server; };
      core::NodeSet voters;
      for (int node = 0; node < group_size; ++node) {
        if (assume_all_vote || nodes[first + node].ready) voters.set(node);
      }
      for (int node = 0; node < group_size; ++node) {
        if ((voters - core::NodesOfServer(node, group_size, server_of)).count() < quorum)
          return false;
      }
    }
    return true;
  }

  void StartListing() {
    listing_began_at_ = Clock::now();
    previously_at_risk_ = std::exchange(at_risk_, {});
    check_.locks_without_spare = 0;
    check_.locks.clear();
    ReadPage(LockCursor("*", options_.scan_limit));
  }

  void ReadPage(const LockCursor& cursor) {
    client_.ListLocks(
        cursor, [this, self = shared_from_this(), cursor](absl::StatusOr<LockPage> page) {
          check_.error = page.status();
          if (!page.ok()) {
            Finish(State::kUnknown,
                   absl::StrCat("the locks cannot be listed: ", check_.error.message()));
            return;
          }
          for (LockVerdict& lock : page->locks) CountIfAtRisk(std::move(lock));
          if (page->done) {
            OnListed();
          } else {
            ReadPage(cursor);
          }
        });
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
    const std::size_t count = check_.locks_without_spare;
    if (count == 0) {
      Start();  // Probes the nodes for the second time.
      return;
    }
    const Clock::time_point now = Clock::now();
    if (!give_up_at_) give_up_at_ = now + std::min(options_.patience, settings_.max_ttl / 2);
    if (now >= *give_up_at_) {
      Finish(State::kLocks,
             absl::StrCat(count, count == 1 ? " lock has" : " locks have", " no node to spare"));
      return;
    }
    // The pause is at least as long as the listing took, so that the servers spend at most half of
    // their time on listings.
    const auto pause = std::max<Clock::duration>(now - listing_began_at_, kShortestPause);
    timer_.expires_at(std::min(now + pause, *give_up_at_));
    timer_.async_wait([self = shared_from_this()](asio::error_code) { self->StartListing(); });
  }

  const Client client_;
  const ClientOptions& settings_;
  const int group_count_;
  const RestartCheckOptions options_;
  detail::AdminCalls::Done<RestartCheck> done_;
  asio::steady_timer timer_{client_.get_executor()};
  RestartCheck check_;
  std::vector<NodeVote> votes_;
  // The nodes as the first probe found them. Empty until it has ended.
  Statuses nodes_at_first_probe_;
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

void AdminCalls::CheckRestart(const Client& client, const RestartCheckOptions& options,
                              Done<RestartCheck> done) {
  std::make_shared<admin::RestartChecker>(client, client.state(), options, std::move(done))
      ->Start();
}

}  // namespace holdfast::detail

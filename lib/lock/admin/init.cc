// InitServers and Initializer: prepare new servers, and wait until they grant locks.
//
// A server without Holdfast's metadata may have lost locks, so it grants none for `max_ttl`. That
// wait is its quarantine. The call has three stages:
//  1. It tries to prove that the servers have never been used. Their quarantine then counts from
//     their start, not from the first contact of a client (rule 14).
//  2. It connects a client, and waits until that can acquire a test lock.
//  3. It waits a moment longer if the servers are about to accept scheduled jobs too.
#include "holdfast/init.h"

#include <algorithm>
#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <chrono>
#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "holdfast/client.h"
#include "lock/admin/examination.h"
#include "lock/client_state.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "lock/core/nodes/admission.h"
#include "lock/core/nodes/quorum.h"
#include "lock/voters.h"
#include "net/async.h"
#include "net/clock.h"

namespace holdfast::admin {
namespace {

using std::chrono::milliseconds;

// How often the servers are examined or probed again, and progress is reported.
constexpr std::chrono::seconds kInitPollInterval{1};

// For half a job's period after a server may have lost its records of runs, it refuses to run the
// job. This is that time for a job that runs once per minute.
constexpr std::chrono::seconds kHalfOfMinutelyPeriod{30};
// With the default `max_ttl`, servers accept such a job shortly after they begin to grant locks.
// The call waits for that too, if it takes no longer than this.
constexpr std::chrono::seconds kLongestWaitForJobs{3};

// Returns for how much longer the servers refuse a job that runs once per minute.
milliseconds MinutelyJobRefusal(const JobRecord& job) {
  if (!job.forgotten_up_to) return milliseconds(0);
  // A run's scheduled time comes from this host's clock, which may be behind the servers' clocks.
  const auto host_time = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
  const JobRecord::Time now = std::min(job.read_at, host_time);
  return *job.forgotten_up_to + kHalfOfMinutelyPeriod + milliseconds(1) - now;
}

// Returns the error for a list of servers that has no quorum without these replicas.
absl::Status OwnReplicaError(std::vector<NodeVote> replicas) {
  for (NodeVote& replica : replicas) {
    replica.remedies = {"List only the master, and not its replica"};
    replica.reason = core::Explanation{replica.reason, replica.remedies}.line();
  }
  return core::MakeFailure("init", {.kind = Failure::Kind::kMisconfigured,
                                    .summary = "a master and its own replica count as one server, "
                                               "so this list can never grant a lock",
                                    .votes = std::move(replicas)});
}

// The state of one call of InitServers() or of an Initializer. Its handlers run on one strand, and
// keep the object alive.
class InitRun : public std::enable_shared_from_this<InitRun> {
 public:
  InitRun(const asio::any_io_executor& executor, ClientOptions settings, InitOptions options,
          detail::Completion<absl::Status> done)
      : strand_(net::MakeStrand(executor)),
        settings_(std::move(settings)),
        options_(std::move(options)),
        done_(std::move(done)) {}

  void Start(const std::stop_token& cancel) {
    on_cancel_.emplace(cancel, [strand = strand_, weak = weak_from_this()] {
      asio::post(strand, [weak] {
        if (const auto self = weak.lock()) self->Finish(absl::CancelledError("init was cancelled"));
      });
    });
    asio::post(strand_, [self = shared_from_this()] {
      if (!self->done_) return;
      const absl::Status status = self->ReadSettings();
      if (!status.ok()) {
        self->Finish(status);
        return;
      }
      self->Examine();
    });
  }

 private:
  using Statuses = std::vector<NodeStatus>;
  using Proof = core::NeverLockedProof;

  AcquireOptions TestLockOptions(milliseconds wait) const {
    return {.ttl = std::min(AcquireOptions().ttl, settings_.max_ttl), .wait = wait, .fair = false};
  }

  // Returns the part of `InitOptions::wait` that is left.
  milliseconds TimeLeft() const {
    if (options_.wait == kWaitForever || !waiting_since_) return options_.wait;
    const auto waited = std::chrono::floor<milliseconds>(net::Now() - *waiting_since_);
    return std::max(options_.wait - waited, milliseconds(0));
  }

  // Returns a handler that passes a result on to `step`, or ends the call with its error.
  template <class Result>
  std::function<void(absl::StatusOr<Result>)> Then(void (InitRun::*step)(Result&)) {
    return [self = shared_from_this(), step](absl::StatusOr<Result> result) {
      if (!self->done_) return;
      if (!result.ok()) {
        self->Finish(result.status());
        return;
      }
      std::invoke(step, *self, *result);
    };
  }

  // Runs `step` after `pause`, unless the call has ended by then.
  void RunAfter(asio::steady_timer& timer, milliseconds pause, void (InitRun::*step)()) {
    timer.expires_after(pause);
    timer.async_wait([self = shared_from_this(), step](asio::error_code) {
      if (self->done_) std::invoke(step, *self);
    });
  }

  // --- Stage 1: proving that the servers are unused ---

  absl::Status ReadSettings() {
    ClientOptions& settings = examination_settings_;
    settings = settings_;
    RETURN_IF_ERROR(core::ApplyUrlQuerySettings(settings));
    ASSIGN_OR_RETURN(auto voters, detail::ReadVoters(settings));
    RETURN_IF_ERROR(core::CheckAcquire(TestLockOptions(options_.wait), settings.max_ttl));
    if (settings.read_only) {
      return absl::InvalidArgumentError("init changes the servers: remove the option `read_only`");
    }
    const bool has_only_plain_servers =
        settings.clusters.empty() && settings.sentinel_groups.empty() && !settings.connector;
    if (has_only_plain_servers) {
      servers_ = std::move(voters.nodes);
    }
    return absl::OkStatus();
  }

  void Examine() {
    if (servers_.empty()) {
      OnExamined({.state = Proof::State::kMayHaveHadLocks,
                  .obstacle = "only servers outside clusters and Sentinel groups can prove "
                              "to be unused",
                  .unavailable = {},
                  .own_replicas = {}});
      return;
    }
    const auto purpose =
        options_.only_examines ? Proof::Purpose::kStoreOnly : Proof::Purpose::kShortenQuarantine;
    examination_began_at_ = net::Now();
    examination_ = std::make_shared<Examination>(servers_, purpose);
    const absl::Status started = examination_->Start(
        strand_, examination_settings_, std::bind_front(&InitRun::OnExamined, shared_from_this()));
    if (!started.ok()) Finish(started);
  }

  void OnExamined(const Examination::Result& result) {
    if (options_.only_examines) {
      Finish(absl::OkStatus());
      return;
    }
    if (!result.own_replicas.empty() && !HasQuorumWithout(result.own_replicas.size())) {
      Finish(OwnReplicaError(result.own_replicas));
      return;
    }
    if (!waiting_since_) waiting_since_ = net::Now();
    progress_.unproven = result.obstacle;
    const bool may_succeed_later = result.state == Proof::State::kInterrupted;
    if (!may_succeed_later || !IsWorthExaminingAgain(result.unavailable.size())) {
      Connect();
      return;
    }

    progress_.missing = result.unavailable;
    if (options_.on_progress) options_.on_progress(progress_);
    RunAfter(poll_timer_, kInitPollInterval, &InitRun::Examine);
  }

  bool HasQuorumWithout(std::size_t missing_count) const {
    const int server_count = static_cast<int>(servers_.size());
    return server_count - static_cast<int>(missing_count) >=
           core::QuorumSize(server_count, settings_.tolerate_forgetful);
  }

  // Whether to repeat an examination that has failed because servers were unavailable. Servers
  // often start at the same time as this call. Once its client has connected to them, they cannot
  // be proven unused any more. May set `stop_examining_at_` once a quorum is available.
  bool IsWorthExaminingAgain(std::size_t unavailable_count) {
    const core::TimePoint now = net::Now();
    const milliseconds time_left = TimeLeft();
    const auto time_per_attempt = kInitPollInterval + (now - examination_began_at_);
    if (settings_.new_installation || time_per_attempt > time_left) return false;

    const bool has_quorum = HasQuorumWithout(unavailable_count);
    const milliseconds quarantine = settings_.max_ttl;
    // The unavailable servers may stay down. So the examinations must end early enough for the
    // others to complete a whole quarantine.
    if (has_quorum && time_left > quarantine && stop_examining_at_ == core::kNever) {
      stop_examining_at_ = now + std::min(quarantine, (time_left - quarantine) / 2);
    }
    return now + time_per_attempt < stop_examining_at_;
  }

  // --- Stage 2: waiting until the servers grant locks ---

  void Connect() {
    client_ = Client::Create(strand_, settings_);
    if (!client_.ok()) {
      Finish(client_.status());
      return;
    }
    // An empty server stores the list of its first client. A mistyped list would block the right
    // one.
    if (core::CountListedVoters(settings_) > 1) {
      detail::AdminCalls::StateOf(*client_).RunInAllGroups(
          [](core::Engine& engine, core::TimePoint) { engine.WaitForQuorumOfMasters(); });
    }
    ReadNodes();
  }

  // Nodes() waits for the connections to all servers, not only to a quorum. So a slow server gets
  // its metadata from this call too.
  void ReadNodes() { client_->Nodes(Then(&InitRun::Probe)); }

  void Probe(Statuses& nodes) {
    nodes_ = std::move(nodes);
    client_->Probe(Then(&InitRun::OnProbed));
  }

  void OnProbed(std::vector<NodeVote>& votes) {
    ReportProgress(votes);
    if (test_names_.empty()) AcquireTestLocks();
    RunAfter(poll_timer_, kInitPollInterval, &InitRun::ReadNodes);
  }

  // Reports which nodes do not grant locks yet, and how long it will take until a quorum does. On a
  // cluster with several groups of nodes, that is the time until every group has a quorum. `votes`
  // lists the nodes group by group.
  void ReportProgress(const std::vector<NodeVote>& votes) {
    const int group_size = static_cast<int>(nodes_.size()) / settings_.groups;
    milliseconds longest_wait{0};
    std::vector<milliseconds> group_waits;  // The time until each node of the current group votes.
    progress_.missing.clear();
    for (std::size_t i = 0; i < std::min(votes.size(), nodes_.size()); ++i) {
      const bool grants_locks = votes[i].vote == Vote::kGranted;
      if (!grants_locks) progress_.missing.push_back(votes[i]);
      group_waits.push_back(grants_locks ? milliseconds(0)
                                         : nodes_[i].votes_in.value_or(kWaitForever));
      if (std::ssize(group_waits) < group_size) continue;
      std::ranges::sort(group_waits);
      const int quorum = core::QuorumSize(group_size, settings_.tolerate_forgetful);
      longest_wait = std::max(longest_wait, group_waits[quorum - 1]);
      group_waits.clear();
    }
    progress_.ready_in = longest_wait < kWaitForever ? std::optional(longest_wait) : std::nullopt;
    ExplainFirstWait(progress_.missing);
    if (longest_wait.count() > 0 && options_.on_progress) options_.on_progress(progress_);
  }

  // Rewrites the reason of each node that is in its first quarantine. The client's usual text
  // recommends `holdfast init`, which makes no sense in a message of init itself.
  void ExplainFirstWait(std::vector<NodeVote>& votes) const {
    for (NodeVote& vote : votes) {
      if (vote.cause != NodeCause::kFirstWait) continue;
      const core::Explanation explanation =
          core::ExplainFirstQuarantine(nodes_.size(), progress_.ready_in.value_or(milliseconds(0)),
                                       /*advises_init=*/false, settings_.setting_style);
      vote.reason = explanation.line();
      vote.remedies = explanation.remedies;
    }
  }

  // Acquires one test lock in each group of nodes. The waiting is left to Acquire(), which fails
  // early if it can never succeed.
  void AcquireTestLocks() {
    const detail::ClientState& state = detail::AdminCalls::StateOf(*client_);
    // A lock's name determines its group, so names are drawn at random until each group has one.
    while (std::ssize(test_names_) < state.group_count()) {
      std::string name = absl::StrCat("holdfast-probe:", net::RandomNumber());
      if (state.GroupOf(name) == std::ssize(test_names_)) test_names_.push_back(std::move(name));
    }
    untested_group_count_ = state.group_count();
    for (const std::string& name : test_names_) {
      client_->Acquire(name, TestLockOptions(TimeLeft()), Then(&InitRun::Release));
    }
  }

  void Release(Lock& lock) {
    lock.Release([self = shared_from_this()](const absl::Status& status) {
      // The test lock may have expired because this process stalled. The servers are not at fault.
      if (!status.ok() && !IsLost(status)) {
        self->Finish(status);
        return;
      }
      --self->untested_group_count_;
      if (self->untested_group_count_ == 0) self->InspectJobs();
    });
  }

  // --- Stage 3: waiting until the servers accept jobs. This never fails the call. ---

  // No job has the test lock's name, but the answer shows up to when the servers may have forgotten
  // runs of any job.
  void InspectJobs() {
    if (!done_) return;
    if (TimeLeft().count() == 0) {
      Succeed();
      return;
    }
    client_->InspectJob(test_names_.front(),
                        std::bind_front(&InitRun::AwaitJobs, shared_from_this()));
  }

  void AwaitJobs(const absl::StatusOr<JobInspection>& inspection) {
    if (!done_) return;
    if (!inspection.ok()) {
      Succeed();
      return;
    }
    const milliseconds refusal = MinutelyJobRefusal(inspection->job);
    if (refusal > kLongestWaitForJobs || refusal > TimeLeft()) {
      Succeed();
      return;
    }
    RunAfter(job_timer_, refusal, &InitRun::Succeed);
  }

  // --- Completing the call ---

  void Succeed() { Finish(absl::OkStatus()); }

  void Finish(const absl::Status& status) {
    if (!done_) return;
    if (examination_) examination_->Cancel();
    poll_timer_.cancel();
    job_timer_.cancel();
    if (client_.ok()) client_->Close();

    std::optional<Failure> failure = GetFailure(status);
    if (!failure) {
      done_(status);
      return;
    }
    ExplainFirstWait(failure->votes);
    done_(core::MakeFailure("init", *failure));
  }

  const asio::any_io_executor strand_;
  const ClientOptions settings_;
  const InitOptions options_;
  detail::Completion<absl::Status> done_;  // Null once the call has ended.
  // When the first examination ended. `options_.wait` counts from then.
  std::optional<core::TimePoint> waiting_since_;
  InitProgress progress_;

  // A copy of `settings_`, completed by the parameters in the servers' URLs.
  ClientOptions examination_settings_;
  // The servers to examine. Empty with clusters, Sentinel groups or in-memory nodes, which cannot
  // be proven unused.
  std::vector<Endpoint> servers_;
  std::shared_ptr<Examination> examination_;
  core::TimePoint examination_began_at_;
  core::TimePoint stop_examining_at_ = core::kNever;

  absl::StatusOr<Client> client_;
  Statuses nodes_;
  // The names of the test locks, one for each group of nodes. Empty until AcquireTestLocks().
  std::vector<std::string> test_names_;
  int untested_group_count_ = 0;

  asio::steady_timer poll_timer_{strand_};
  asio::steady_timer job_timer_{strand_};
  std::optional<std::stop_callback<std::function<void()>>> on_cancel_;
};

}  // namespace
}  // namespace holdfast::admin

namespace holdfast {

void Initializer::Start(const std::stop_token& cancel,
                        detail::Completion<absl::Status> done) const {
  std::make_shared<admin::InitRun>(executor_, client_, options_, std::move(done))->Start(cancel);
}

absl::Status InitServers(ClientOptions client, InitOptions options, const std::stop_token& cancel) {
  asio::io_context io;
  absl::Status result = absl::UnknownError("init ended without a result");
  std::make_shared<admin::InitRun>(io.get_executor(), std::move(client), std::move(options),
                                   [&](absl::Status status) { result = std::move(status); })
      ->Start(cancel);
  io.run();
  return result;
}

}  // namespace holdfast

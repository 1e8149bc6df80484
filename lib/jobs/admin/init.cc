// InitServers and Initializer: wait until the servers grant locks.
//
// A server without Holdfast's metadata may have lost locks, so it grants none for `max_ttl`. That
// wait is its quarantine. The call has two stages:
//  1. It connects a client, and waits until that can acquire a test lock.
//  2. It waits a moment longer if the servers are about to accept scheduled jobs too.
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
#include "lock/client_state.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/failure.h"
#include "lock/core/limits.h"
#include "lock/core/messages/node_problems.h"
#include "net/async.h"
#include "net/clock.h"

namespace holdfast::admin {
namespace {

using std::chrono::milliseconds;

// How often the servers are probed again, and progress is reported.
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
      const absl::Status status = self->Connect();
      if (!status.ok()) self->Finish(status);
    });
  }

 private:
  using Statuses = std::vector<NodeStatus>;

  AcquireOptions TestLockOptions(milliseconds wait) const {
    return {.ttl = std::min(AcquireOptions().ttl, settings_.max_ttl), .wait = wait, .fair = false};
  }

  // Returns the part of `InitOptions::wait` that is left.
  milliseconds TimeLeft() const {
    if (options_.wait == kWaitForever) return options_.wait;
    const auto waited = std::chrono::floor<milliseconds>(net::Now() - started_at_);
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

  // --- Stage 1: waiting until the servers grant locks ---

  absl::Status Connect() {
    client_ = Client::Create(strand_, settings_);
    RETURN_IF_ERROR(client_.status());
    RETURN_IF_ERROR(core::CheckAcquire(TestLockOptions(options_.wait), settings_.max_ttl));
    if (settings_.read_only) {
      return absl::InvalidArgumentError("init changes the servers: remove the option `read_only`");
    }
    // An empty server stores the list of its first client. A mistyped list would block the right
    // one.
    if (core::CountListedVoters(settings_) > 1) {
      detail::ClientAccess::StateOf(*client_).RunInAllGroups(
          [](core::Engine& engine, core::TimePoint) { engine.WaitForQuorumOfMasters(); });
    }
    ReadNodes();
    return absl::OkStatus();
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
    const detail::ClientState& state = detail::ClientAccess::StateOf(*client_);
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

  // --- Stage 2: waiting until the servers accept jobs. This never fails the call. ---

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
  const core::TimePoint started_at_ = net::Now();
  InitProgress progress_;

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

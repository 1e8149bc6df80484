// InitServers: proves that servers are unused (rule 14), and waits until they grant locks.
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
constexpr std::chrono::seconds kInitPoll{1};

// Servers refuse a job that runs once per minute for half that period after they may have lost run
// records. That ends just after a default quarantine, so the call waits a little longer for it.
constexpr std::chrono::seconds kHalfMinute{30};
constexpr std::chrono::seconds kLongestWaitForJobs{3};

// Returns how long a job that runs once per minute is still refused.
milliseconds MinutelyJobRefusal(const JobRecord& job) {
  if (!job.forgotten_up_to) return milliseconds(0);
  // The run gets its time from the caller's clock, which may be behind that of the servers.
  const auto own_time = std::chrono::floor<milliseconds>(std::chrono::system_clock::now());
  const JobRecord::Time now = std::min(job.read_at, own_time);
  return *job.forgotten_up_to + kHalfMinute + milliseconds(1) - now;
}

// One call. Its handlers run on one strand, and keep it alive.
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
      if (!status.ok()) return self->Finish(status);
      self->Examine();
    });
  }

 private:
  using Statuses = std::vector<NodeStatus>;
  using Proof = core::UnusedProof;

  AcquireOptions TestLock(milliseconds wait) const {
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
      if (!result.ok()) return self->Finish(result.status());
      std::invoke(step, *self, *result);
    };
  }

  void After(asio::steady_timer& timer, milliseconds pause, void (InitRun::*step)()) {
    timer.expires_after(pause);
    timer.async_wait([self = shared_from_this(), step](asio::error_code) {
      if (self->done_) std::invoke(step, *self);
    });
  }

  // --- The proof ---

  absl::Status ReadSettings() {
    ClientOptions& read = examination_settings_;
    read = settings_;
    RETURN_IF_ERROR(core::TakeUrlSettings(read));
    ASSIGN_OR_RETURN(auto voters, detail::ReadVoters(read));
    RETURN_IF_ERROR(core::CheckAcquire(TestLock(options_.wait), read.max_ttl));
    if (read.read_only) {
      return absl::InvalidArgumentError("init changes the servers: remove the option `read_only`");
    }
    if (read.clusters.empty() && read.sentinel_groups.empty() && !read.connector) {
      servers_ = std::move(voters.nodes);
    }
    return absl::OkStatus();
  }

  void Examine() {
    if (servers_.empty()) {
      return OnExamined({.state = Proof::State::kDoubted,
                         .obstacle = "only servers outside clusters and Sentinel groups can prove "
                                     "to be unused",
                         .unavailable = {}});
    }
    const auto purpose = options_.only_examines ? Proof::Purpose::kRecord : Proof::Purpose::kUse;
    examination_began_ = net::Now();
    examination_ = std::make_shared<Examination>(servers_, purpose);
    const absl::Status started = examination_->Start(
        strand_, examination_settings_, std::bind_front(&InitRun::OnExamined, shared_from_this()));
    if (!started.ok()) Finish(started);
  }

  void OnExamined(const Examination::Result& result) {
    if (options_.only_examines) return Finish(absl::OkStatus());
    if (!waiting_since_) waiting_since_ = net::Now();
    progress_.unproven = result.obstacle;
    const bool may_succeed_later = result.state == Proof::State::kInterrupted;
    if (!may_succeed_later || !IsWorthExaminingAgain(result.unavailable.size())) return Connect();

    progress_.missing = result.unavailable;
    if (options_.on_progress) options_.on_progress(progress_);
    After(poll_timer_, kInitPoll, &InitRun::Examine);
  }

  // Servers often start together with this call, and its client would spoil their proof.
  bool IsWorthExaminingAgain(std::size_t unavailable) {
    const core::TimePoint now = net::Now();
    const milliseconds left = TimeLeft();
    const auto next_attempt = kInitPoll + (now - examination_began_);
    if (settings_.new_installation || next_attempt > left) return false;

    const int count = static_cast<int>(servers_.size());
    const int available = count - static_cast<int>(unavailable);
    const bool has_quorum = available >= core::QuorumSize(count, settings_.tolerate_forgetful);
    const milliseconds quarantine = settings_.max_ttl;
    // The missing server may stay down, so leave the others time for a whole quarantine.
    if (has_quorum && left > quarantine && examines_until_ == core::kNever) {
      examines_until_ = now + std::min(quarantine, (left - quarantine) / 2);
    }
    return now + next_attempt < examines_until_;
  }

  // --- The wait for locks ---

  void Connect() {
    client_ = Client::Create(strand_, settings_);
    if (!client_.ok()) return Finish(client_.status());
    ReadNodes();
  }

  // Nodes() waits for all servers, so that a slow one is set up too.
  void ReadNodes() { client_->Nodes(Then(&InitRun::Probe)); }

  void Probe(Statuses& nodes) {
    nodes_ = std::move(nodes);
    client_->Probe(Then(&InitRun::OnProbed));
  }

  void OnProbed(std::vector<NodeVote>& votes) {
    Report(votes);
    if (test_names_.empty()) AcquireTestLocks();
    After(poll_timer_, kInitPoll, &InitRun::ReadNodes);
  }

  // Each group of seats needs a quorum.
  void Report(const std::vector<NodeVote>& votes) {
    const int size = static_cast<int>(nodes_.size()) / settings_.groups;
    milliseconds longest{0};
    std::vector<milliseconds> waits;
    progress_.missing.clear();
    for (std::size_t i = 0; i < std::min(votes.size(), nodes_.size()); ++i) {
      const bool grants = votes[i].vote == Vote::kGranted;
      if (!grants) progress_.missing.push_back(votes[i]);
      waits.push_back(grants ? milliseconds(0) : nodes_[i].votes_in.value_or(kWaitForever));
      if (std::ssize(waits) < size) continue;
      std::ranges::sort(waits);
      longest = std::max(longest, waits[core::QuorumSize(size, settings_.tolerate_forgetful) - 1]);
      waits.clear();
    }
    progress_.ready_in = longest < kWaitForever ? std::optional(longest) : std::nullopt;
    ExplainFirstWait(progress_.missing);
    if (longest.count() > 0 && options_.on_progress) options_.on_progress(progress_);
  }

  // The client's own explanation advises init.
  void ExplainFirstWait(std::vector<NodeVote>& votes) const {
    for (NodeVote& vote : votes) {
      if (vote.cause != NodeCause::kFirstWait) continue;
      vote.reason = core::FirstWaitText(nodes_.size(), progress_.ready_in.value_or(milliseconds(0)),
                                        core::InitAdvice::kNone, settings_.setting_style);
    }
  }

  // Takes one in each group of seats. Acquire knows which waits can never succeed.
  void AcquireTestLocks() {
    const detail::ClientState& state = detail::AdminCalls::StateOf(*client_);
    while (std::ssize(test_names_) < state.group_count()) {
      std::string name = absl::StrCat("holdfast-probe:", net::RandomNumber());
      if (state.GroupOf(name) == std::ssize(test_names_)) test_names_.push_back(std::move(name));
    }
    untested_groups_ = state.group_count();
    for (const std::string& name : test_names_) {
      client_->Acquire(name, TestLock(TimeLeft()), Then(&InitRun::Release));
    }
  }

  void Release(Lock& lock) {
    lock.Release([self = shared_from_this()](const absl::Status& status) {
      // A stalled process may outlast the test lock, which says nothing about the servers.
      if (!status.ok() && !IsLost(status)) return self->Finish(status);
      if (--self->untested_groups_ == 0) self->InspectJobs();
    });
  }

  // --- The wait for jobs, which never fails the call ---

  void InspectJobs() {
    if (!done_) return;
    if (TimeLeft().count() == 0) return Succeed();
    client_->InspectJob(test_names_.front(),
                        std::bind_front(&InitRun::AwaitJobs, shared_from_this()));
  }

  void AwaitJobs(const absl::StatusOr<JobInspection>& inspection) {
    if (!done_) return;
    if (!inspection.ok()) return Succeed();
    const milliseconds refusal = MinutelyJobRefusal(inspection->job);
    if (refusal > kLongestWaitForJobs || refusal > TimeLeft()) return Succeed();
    After(job_timer_, refusal, &InitRun::Succeed);
  }

  // --- The end ---

  void Succeed() { Finish(absl::OkStatus()); }

  void Finish(const absl::Status& status) {
    if (!done_) return;
    if (examination_) examination_->Cancel();
    poll_timer_.cancel();
    job_timer_.cancel();
    if (client_.ok()) client_->Close();

    std::optional<Failure> failure = GetFailure(status);
    if (!failure) return done_(status);
    const bool is_first_wait = failure->summary == core::FirstWaitIn(failure->votes);
    ExplainFirstWait(failure->votes);
    if (is_first_wait) failure->summary = core::FirstWaitIn(failure->votes);
    done_(core::MakeFailure("init", *failure));
  }

  const asio::any_io_executor strand_;
  const ClientOptions settings_;
  const InitOptions options_;
  detail::Completion<absl::Status> done_;         // Empty after the end.
  std::optional<core::TimePoint> waiting_since_;  // The end of the first examination.
  InitProgress progress_;

  ClientOptions examination_settings_;  // With the settings from the URLs.
  std::vector<Endpoint> servers_;       // Empty if they cannot prove to be unused.
  std::shared_ptr<Examination> examination_;
  core::TimePoint examination_began_;
  core::TimePoint examines_until_ = core::kNever;

  absl::StatusOr<Client> client_;
  Statuses nodes_;
  std::vector<std::string> test_names_;  // One for each group of seats, once they are requested.
  int untested_groups_ = 0;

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

#include "cli/bench/load.h"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <iterator>
#include <map>
#include <new>
#include <string>
#include <string_view>
#include <system_error>
#include <thread>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "asio/executor_work_guard.hpp"
#include "asio/io_context.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "base/status.h"
#include "cli/bench/resources.h"
#include "cli/common/exit_codes.h"
#include "holdfast/errors.h"
#include "holdfast/lock.h"
#include "holdfast/options.h"
#include "lock/core/failure.h"

namespace holdfast::cli {
namespace {

// A client whose call for a lock has failed tries again after this pause.
constexpr std::chrono::milliseconds kAfterError{100};

// A call fails once it has waited this much longer than the other clients can hold its lock.
constexpr std::chrono::minutes kLongestWait{1};

// So many clients connect at once. More could overflow a server's backlog, or time out in TLS.
constexpr int kConnectionsPerBatch = 32;

// Returns nullptr for a node that has done its work.
const char* ErrorCauseOf(const NodeVote& node) {
  if (node.cause == NodeCause::kReplica) return "replica";
  if (node.cause == NodeCause::kOutOfMemory) return "out_of_memory";
  if (node.cause == NodeCause::kTooFewReplicas) return "too_few_replicas";
  switch (node.vote) {
    case Vote::kDown:
      return "unreachable";
    case Vote::kLate:
    case Vote::kNoAnswer:
      return "timeout";
    case Vote::kQuarantined:
      return "quarantine";
    case Vote::kDenied:
      return "denied";
    case Vote::kRefused:
      return "misconfigured";
    case Vote::kError:
      return "server_error";
    case Vote::kPending:
    case Vote::kGranted:
    case Vote::kHeld:
    case Vote::kAbsent:
      break;
  }
  return nullptr;
}

// Returns the most frequent reason why nodes have failed, or "" if none has.
std::string CauseAmongNodes(const absl::Status& status) {
  std::map<std::string, int> nodes_by_cause;
  for (const NodeVote& node : GetFailure(status).value_or(Failure()).votes) {
    if (const char* const cause = ErrorCauseOf(node)) ++nodes_by_cause[cause];
  }
  if (nodes_by_cause.empty()) return "";
  const auto count = [](const auto& entry) { return entry.second; };
  return std::ranges::max_element(nodes_by_cause, {}, count)->first;
}

std::string ErrorCauseOf(const absl::Status& status) {
  if (IsLost(status)) return "lost";
  if (IsHeldByOther(status)) return "held";
  const std::string cause = CauseAmongNodes(status);
  return cause.empty() ? "other" : cause;
}

AcquireOptions WaitingOptionsOf(const LoadPlan& plan) {
  const std::chrono::milliseconds queue = plan.hold * plan.clients;
  return {.ttl = plan.ttl,
          .wait = std::min<std::chrono::milliseconds>(kLongestWait + queue, kWaitForever),
          // The first extension is due after a third of the TTL.
          .auto_extend = plan.may_extend && plan.hold > plan.ttl / 3};
}

}  // namespace

class Load::Thread {
 public:
  explicit Thread(Load& load) : thread_([this, &load] { load.Run(io_); }) {}

  asio::io_context& io() { return io_; }
  // Returns when the clients of this thread are closed.
  void Join() {
    busy_.reset();
    if (thread_.joinable()) thread_.join();
  }

 private:
  asio::io_context io_{1};
  asio::executor_work_guard<asio::io_context::executor_type> busy_ = asio::make_work_guard(io_);
  std::thread thread_;  // Declared last, because it uses the others.
};

// After an exception the loop goes on, so that the clients can close.
void Load::Run(asio::io_context& io) {
  while (!io.stopped()) {
    try {
      io.run();
    } catch (const std::bad_alloc&) {
      RecordLackOfMemory();
    } catch (...) {
      const detail::MutexLock lock(mutex_);
      if (!failure_) failure_ = std::current_exception();
    }
  }
}

// An operation that an exception has interrupted may never complete.
absl::Status Load::Await(std::future<absl::Status> result) const {
  constexpr std::chrono::milliseconds kLookInterval{50};
  for (;;) {
    const bool ready = result.wait_for(kLookInterval) == std::future_status::ready;
    RETURN_IF_ERROR(CheckMayGoOn());
    if (ready) return result.get();
  }
}

absl::Status Load::CheckMayGoOn() const {
  if (is_interrupted_()) return absl::CancelledError("the benchmark was interrupted");
  return status();
}

// The clock is read under the mutex, so that the events of all threads are in the order of time.
template <class Event>
Tally::Time Load::Record(const Event& event) {
  const detail::MutexLock lock(mutex_);
  const Tally::Time now = Now();
  if (tally_) event(*tally_, now);
  return now;
}

// Reports the failures that no call returns. A waiting call outlasts most outages, and a quorum
// hides the loss of a node.
class Load::FailureObserver final : public Observer {
 public:
  explicit FailureObserver(Load& load) : load_(load) {}

  void OnAttemptFailed(const LockEvent& /*lock*/, const absl::Status& why) override {
    if (absl::IsAborted(why)) return;  // Another client has the lock.
    const std::string cause = CauseAmongNodes(why);
    if (cause.empty()) return;  // Competing clients have split the votes.
    load_.Record([&](Tally& tally, Tally::Time now) { tally.OnFailedAttempt(cause, now); });
  }

  void OnNodeDown(std::string_view node, std::string_view why) override { Note(node, why); }
  void OnNodeRefused(std::string_view node, std::string_view why) override { Note(node, why); }
  void OnNodeQuarantined(std::string_view node, std::string_view why,
                         std::chrono::milliseconds /*votes_in*/) override {
    Note(node, why);
  }

  void OnQueueUnavailable(std::string_view node, std::string_view why) override {
    const detail::MutexLock lock(load_.mutex_);
    if (load_.polling_cause_.empty()) load_.polling_cause_ = core::QueueUnavailableText(node, why);
  }

 private:
  void Note(std::string_view node, std::string_view why) {
    const detail::MutexLock lock(load_.mutex_);
    load_.unavailable_nodes_.emplace(node, why);
  }

  Load& load_;
};

// One client of the plan. It works on the thread of its connection.
class Load::Worker {
 public:
  Worker(Load& load, const Client& client, int number)
      : load_(load),
        plan_(load.plan_),
        client_(client),
        number_(number),
        sharing_(plan_.with_writer && number == 0 ? Sharing() : plan_.sharing),
        options_(sharing_.AppliedTo(WaitingOptionsOf(plan_))),
        timer_(client.get_executor()) {}

  // Acquires and releases this client's first lock, without counting it.
  std::future<absl::Status> TryCycle() { return TryCycle(Name(), /*wait=*/{}); }

  std::future<absl::Status> TryCycle(const std::string& name, std::chrono::milliseconds wait) {
    const auto done = std::make_shared<std::promise<absl::Status>>();
    std::future<absl::Status> result = done->get_future();
    const AcquireOptions options = sharing_.AppliedTo({.ttl = plan_.ttl, .wait = wait});
    client_.Acquire(name, options, [done](absl::StatusOr<Lock> lock) {
      if (!lock.ok()) return done->set_value(lock.status());
      lock->Release([done](const absl::Status& end) { done->set_value(end); });
    });
    return result;
  }

  void Start() {
    asio::post(timer_.get_executor(), [this] { Next(Tally::Time::zero()); });
  }

  // May be called from any thread. The worker lets its lock go at once, and asks no more.
  void Stop() {
    stopped_ = true;
    asio::post(timer_.get_executor(), [this] { timer_.cancel(); });
  }

 private:
  const std::string& Name() const { return plan_.names[plan_.NameOf(number_, cycles_)]; }
  bool IsOver() const { return stopped_ || load_.finished_ || load_.Now() >= plan_.duration; }

  template <class Do>
  void At(Tally::Time time, Do then) {
    if (stopped_ || time <= load_.Now()) return then();
    timer_.expires_at(load_.started_ + time);
    timer_.async_wait([then = std::move(then)](const asio::error_code&) mutable { then(); });
  }

  // A client that lets a lock go during a burst makes another call, even if the burst ends during
  // the release. Otherwise the end of the burst would belong to no cycle.
  void Next(Tally::Time let_go) {
    At(plan_.rate > 0 ? NextDueTime() : load_.bursts_.NextTurn(let_go), [this] {
      if (IsOver()) return;
      load_.Record([this](Tally& tally, Tally::Time now) { tally.OnAsk(number_, now); });
      Ask();
    });
  }

  Tally::Time NextDueTime() {
    Tally::Time due{};
    load_.Record(
        [&](Tally& tally, Tally::Time) { due = tally.arrivals().DueAt(number_, cycles_); });
    return due;
  }

  void Ask() {
    client_.Acquire(Name(), options_, [this](absl::StatusOr<Lock> lock) {
      if (lock.ok()) return Hold(*std::move(lock));
      RecordError(lock.status());
      At(load_.Now() + kAfterError, [this] {
        if (!IsOver()) Ask();
      });
    });
  }

  void Hold(Lock lock) {
    lock_.emplace(std::move(lock));
    is_loss_recorded_ = false;
    const Contest::Lease lease = {.client = number_,
                                  .shared = sharing_.shared,
                                  .slot = lock_->slot(),
                                  .fence = lock_->fence(),
                                  .until = ValidUntil()};
    const Tally::Time granted =
        load_.Record([&](Tally& tally, Tally::Time now) { tally.OnGrant(lease, now); });
    HoldUntil(granted + plan_.hold);
  }

  // During a long hold, the check of mutual exclusion must learn of the extensions.
  void HoldUntil(Tally::Time end) {
    const Tally::Time next_look = load_.Now() + plan_.ttl / 3;
    if (stopped_ || end <= next_look) return At(end, [this] { Release(); });
    At(next_look, [this, end] {
      const Tally::Time until = ValidUntil();
      load_.Record([&](Tally& tally, Tally::Time now) { tally.OnExtended(number_, until, now); });
      if (lock_->lost().stop_requested()) RecordLoss();  // The run may end before the release.
      HoldUntil(end);
    });
  }

  Tally::Time ValidUntil() const {
    const Tally::Time now = load_.Now();  // Read first, so that the validity is not overstated.
    return now + lock_->valid_for();
  }

  void Release() {
    const Tally::Time let_go =
        load_.Record([this](Tally& tally, Tally::Time now) { tally.OnLetGo(number_, now); });
    lock_->Release([this, let_go](const absl::Status& status) {
      if (IsLost(status)) {
        RecordLoss();
      } else if (!status.ok()) {
        RecordError(status);
      }
      load_.Record([this](Tally& tally, Tally::Time now) { tally.OnReleased(number_, now); });
      lock_.reset();
      ++cycles_;
      Next(let_go);
    });
  }

  void RecordLoss() {
    if (!std::exchange(is_loss_recorded_, true)) RecordError(LostError(Name()));
  }

  void RecordError(const absl::Status& status) {
    const std::string kind = ExitKind(ExitCodeOf(status));
    const std::string cause = ErrorCauseOf(status);
    load_.Record([&](Tally& tally, Tally::Time now) { tally.OnFailedCall(kind, cause, now); });
  }

  Load& load_;
  const LoadPlan& plan_;
  const Client client_;
  const int number_;
  const Sharing sharing_;
  const AcquireOptions options_;
  asio::steady_timer timer_;
  std::uint64_t cycles_ = 0;  // Completed ones.
  std::optional<Lock> lock_;
  bool is_loss_recorded_ = false;
  std::atomic<bool> stopped_ = false;
};

Load::Load(const LoadPlan& plan) : plan_(plan) {}

absl::Status Load::StartThreads() {
  // Reserved first, because a failing push_back() would destroy a running thread.
  threads_.reserve(static_cast<std::size_t>(plan_.threads));
  try {
    while (std::ssize(threads_) < plan_.threads) {
      threads_.push_back(std::make_unique<Thread>(*this));
    }
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(
        absl::StrCat("cannot start thread ", threads_.size() + 1, " of ", plan_.threads, ": ",
                     error.what(), "; use fewer --threads, or raise the limits (ulimit -u, -v)"));
  }
  return status();
}

absl::Status Load::status() const {
  const detail::MutexLock lock(mutex_);
  try {
    if (failure_) std::rethrow_exception(failure_);
  } catch (...) {
    return StatusOfException();
  }
  return CheckMemory();
}

Load::~Load() {
  for (const auto& worker : workers_) worker->Stop();
  for (const Client& client : connections_) client.Close();
  for (const auto& thread : threads_) thread->Join();
}

absl::StatusOr<std::unique_ptr<Load>> Load::Connect(const LoadPlan& plan,
                                                    const MakeClient& make_client,
                                                    std::function<bool()> is_interrupted) {
  auto load = std::make_unique<Load>(plan);
  load->is_interrupted_ = std::move(is_interrupted);
  RETURN_IF_ERROR(load->StartThreads());
  const auto observer = std::make_shared<FailureObserver>(*load);
  std::vector<std::future<absl::Status>> batch;
  for (int number = 0; number < plan.clients; ++number) {
    const bool needs_connection = number < plan.connections;
    if (needs_connection) {
      asio::io_context& io = load->threads_[number % plan.threads]->io();
      ASSIGN_OR_RETURN(auto client, make_client(io.get_executor(), observer));
      load->connections_.push_back(std::move(client));
    }
    const Client& client = load->connections_[number % plan.connections];
    load->workers_.push_back(std::make_unique<Worker>(*load, client, number));
    if (needs_connection) batch.push_back(load->workers_.back()->TryCycle());
    // The first client is alone, so that it shows whether the servers grant locks at all.
    const bool ends_batch = number % kConnectionsPerBatch == 0 || number + 1 == plan.clients;
    if (ends_batch) RETURN_IF_ERROR(load->AwaitConnections(std::exchange(batch, {})));
  }
  if (plan.MayWait()) RETURN_IF_ERROR(load->QueueOnce());
  if (plan.in_bursts) {
    ASSIGN_OR_RETURN(const Tally::Time cycle, load->TimeOfOneCycle());
    load->bursts_ = Bursts(plan, cycle);
  }
  return load;
}

// The clients of a batch may want the same lock. One that has lost the race is connected too.
absl::Status Load::AwaitConnections(std::vector<std::future<absl::Status>> cycles) const {
  const bool may_compete = workers_.size() > 1 && plan_.SharesNames();
  for (auto& cycle : cycles) {
    absl::Status result = Await(std::move(cycle));
    const bool has_lost_race = may_compete && (IsHeldByOther(result) || IsUndecided(result));
    if (!result.ok() && !has_lost_race) return result;
  }
  return absl::OkStatus();
}

// A library client opens a further connection when it first waits for a lock. Thousands of them
// would spoil the run's first seconds. Errors of locks are ignored, because the run will show them.
absl::Status Load::QueueOnce() {
  constexpr std::chrono::seconds kPatience{5};
  std::vector<std::future<absl::Status>> cycles;
  for (const auto& worker : workers_) {
    cycles.push_back(worker->TryCycle(plan_.names.front(), kPatience));
  }
  for (auto& cycle : cycles) {
    Await(std::move(cycle)).IgnoreError();
    RETURN_IF_ERROR(CheckMayGoOn());
  }
  return absl::OkStatus();
}

// Lets as many clients work together as will in the run. They are the last ones, because the first
// may be the writer. The shortest of several trials counts, so that a hiccup cannot prolong the
// bursts. Clients that compete for permits may fail, so one lock is enough for a trial to count.
absl::StatusOr<Tally::Time> Load::TimeOfOneCycle() {
  constexpr int kTrials = 3;
  std::optional<Tally::Time> shortest;
  absl::Status error;
  for (int trial = 0; trial < kTrials; ++trial) {
    const auto start = std::chrono::steady_clock::now();
    std::vector<std::future<absl::Status>> cycles;
    for (int number = plan_.clients - plan_.MostHolders(); number < plan_.clients; ++number) {
      cycles.push_back(workers_[number]->TryCycle());
    }
    bool has_locked = false;
    for (auto& cycle : cycles) {
      const absl::Status result = Await(std::move(cycle));
      RETURN_IF_ERROR(CheckMayGoOn());
      has_locked |= result.ok();
      error.Update(result);
    }
    const Tally::Time took = std::chrono::steady_clock::now() - start;
    if (has_locked) shortest = std::min(shortest.value_or(took), took);
  }
  if (!shortest) return error;
  return *shortest;
}

std::chrono::steady_clock::time_point Load::Start() {
  {
    const detail::MutexLock lock(mutex_);
    tally_.emplace(plan_, bursts_);
    started_ = std::chrono::steady_clock::now();
  }
  for (const auto& worker : workers_) worker->Start();
  return started_;
}

std::uint64_t Load::acquired() const {
  const detail::MutexLock lock(mutex_);
  return tally_ ? tally_->acquired() : 0;
}

std::map<std::string, std::string> Load::unavailable_nodes() const {
  const detail::MutexLock lock(mutex_);
  return unavailable_nodes_;
}

std::string Load::polling_cause() const {
  const detail::MutexLock lock(mutex_);
  return polling_cause_;
}

LoadResult Load::Finish() {
  finished_ = true;
  const detail::MutexLock lock(mutex_);
  LoadResult result = tally_ ? tally_->Finish(Now()) : LoadResult();
  tally_.reset();
  return result;
}

}  // namespace holdfast::cli

#include "cli/bench/load.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <filesystem>
#include <iterator>
#include <new>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "asio/executor_work_guard.hpp"
#include "asio/io_context.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "asio/use_future.hpp"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/lock.h"
#include "holdfast/options.h"

namespace holdfast::cli {
namespace {

// Less than the 64 MiB of an arena of malloc, so that a single thread cannot take all of it.
constexpr std::size_t kReserveBytes = std::size_t{32} << 20U;

detail::CheckedMutex reserve_mutex;
void* reserve_pages ABSL_GUARDED_BY(reserve_mutex) = MAP_FAILED;
std::atomic<bool> reserve_was_needed = false;

// Each thread gets a second try, because another thread may have freed the reserve meanwhile.
void OnFailedAllocation() {
  thread_local bool retried = false;
  if (std::exchange(retried, true)) throw std::bad_alloc();
  RecordLackOfMemory();
}

rlim_t OpenDescriptors() {
  std::error_code ignored;
  return static_cast<rlim_t>(
      std::distance(std::filesystem::directory_iterator("/proc/self/fd", ignored), {}));
}

using Clock = std::chrono::steady_clock;

// A client that got an error asks again after this pause.
constexpr std::chrono::milliseconds kAfterError{10};

// How long a client waits for its lock before it counts an error.
constexpr std::chrono::minutes kLongestWait{1};

// Bursts begin at the same time for all clients.
constexpr std::chrono::milliseconds kBurst{50};
constexpr std::chrono::milliseconds kBetweenBursts{500};  // From one start to the next.

double PerSecond(std::uint64_t count, std::chrono::nanoseconds time) {
  return time.count() == 0
             ? 0
             : static_cast<double>(count) / std::chrono::duration<double>(time).count();
}

}  // namespace

absl::Status ReserveDescriptors(int clients, int threads, std::size_t nodes) {
  // A client has an epoll set, a timer, and for each node a connection and a subscription. A thread
  // has an epoll set, a timer and an eventfd. The rest is for name lookups and files.
  const rlim_t needed = OpenDescriptors() + static_cast<rlim_t>(clients) * (2 + 2 * nodes) +
                        static_cast<rlim_t>(threads) * 3 + 16;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  if (needed > limit.rlim_max) {
    return absl::ResourceExhaustedError(
        absl::StrCat("too many open files: the benchmark needs ", needed, ", and the limit is ",
                     limit.rlim_max, "; use fewer --clients, or raise the limit (ulimit -n)"));
  }
  limit.rlim_cur = std::max(limit.rlim_cur, std::min(2 * needed, limit.rlim_max));
  if (setrlimit(RLIMIT_NOFILE, &limit) == 0) return absl::OkStatus();
  return SystemError("cannot raise the limit on open files");
}

void ReserveMemory() {
  const detail::MutexLock lock(reserve_mutex);
  reserve_pages =
      mmap(nullptr, kReserveBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  reserve_was_needed = reserve_pages == MAP_FAILED;
  std::set_new_handler(OnFailedAllocation);
}

void RecordLackOfMemory() {
  const detail::MutexLock lock(reserve_mutex);
  if (reserve_pages != MAP_FAILED) munmap(std::exchange(reserve_pages, MAP_FAILED), kReserveBytes);
  reserve_was_needed = true;
}

absl::Status CheckMemory() {
  if (!reserve_was_needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "out of memory; use fewer --clients or --threads, or raise the limit (ulimit -v)");
}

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
      const detail::MutexLock lock(failure_mutex_);
      if (!failure_) failure_ = std::current_exception();
    }
  }
}

// An operation that an exception has interrupted may never complete.
template <class Result>
Result Load::Await(std::future<Result> result) const {
  for (;;) {
    const bool ready = result.wait_for(std::chrono::seconds(1)) == std::future_status::ready;
    RETURN_IF_ERROR(status());
    if (ready) return result.get();
  }
}

// Works on the thread of its client.
class Load::Worker {
 public:
  Worker(Load& load, asio::io_context& io, Client client, std::size_t number)
      : load_(load),
        plan_(load.plan_),
        io_(io),
        client_(std::move(client)),
        name_(plan_.names[number % plan_.names.size()]),
        contest_(*load.contests_[number % plan_.names.size()]),
        sharing_(plan_.with_writer && number == 0 ? Sharing() : plan_.sharing),
        timer_(io) {
    if (plan_.rate > 0) {
      const double share = static_cast<double>(plan_.clients) / plan_.rate;
      pause_ = std::chrono::duration_cast<Clock::duration>(std::chrono::duration<double>(share));
      offset_ = pause_ * static_cast<std::int64_t>(number) / plan_.clients;
    }
  }

  absl::Status Connect() {
    auto lock = load_.Await(
        client_.Acquire(name_, sharing_.AppliedTo({.ttl = plan_.ttl}), asio::use_future));
    if (!lock.ok()) return About(name_, lock.status());
    Enter(*lock, Clock::now());
    contest_.Leave(lease_, Clock::now());
    return load_.Await(lock->Release(asio::use_future));
  }

  void Start() {
    asio::post(io_, [this] {
      due_ = load_.started_ + offset_;
      Next();
    });
  }

  // May be called from any thread. The worker lets its lock go at once, and asks no more.
  void Stop() {
    stopped_ = true;
    asio::post(io_, [this] { timer_.cancel(); });
    client_.Close();
  }

  const LoadResult& result() const { return result_; }
  // Without the pauses between bursts.
  Clock::duration worked() const { return worked_; }

 private:
  template <class Do>
  void At(Clock::time_point time, Do then) {
    if (time <= Clock::now()) return then();
    timer_.expires_at(time);
    timer_.async_wait([then = std::move(then)](const asio::error_code&) mutable { then(); });
  }

  void Next() {
    if (stopped_) return;
    if (pause_.count() == 0) return At(NextTurn(Clock::now()), [this] { Ask(Clock::now()); });
    const Clock::time_point due = std::exchange(due_, due_ + pause_);
    At(due, [this, due] { Ask(due); });
  }

  // Returns `now`, or the start of the next burst.
  Clock::time_point NextTurn(Clock::time_point now) const {
    const Clock::duration into = (now - load_.started_) % kBetweenBursts;
    return plan_.in_bursts && into >= kBurst ? now + kBetweenBursts - into : now;
  }

  void Ask(Clock::time_point due) {
    if (stopped_) return;
    asked_ = Clock::now();
    client_.Acquire(name_, sharing_.AppliedTo({.ttl = plan_.ttl, .wait = kLongestWait}),
                    [this, due](absl::StatusOr<Lock> lock) { OnLock(due, std::move(lock)); });
  }

  void OnLock(Clock::time_point due, absl::StatusOr<Lock> lock) {
    if (!lock.ok()) return OnError(lock.status());
    const Clock::time_point now = Clock::now();
    Count(due, now, *lock);
    lock_ = std::make_unique<Lock>(*std::move(lock));
    At(now + plan_.hold, [this] { Release(); });
  }

  Contest::Entry Enter(const Lock& lock, Clock::time_point now) {
    lease_ = {this, sharing_.shared, lock.slot(), lock.fence(), now + lock.valid_for()};
    const Contest::Entry entry = contest_.Enter(lease_, now);
    if (entry.overlaps) ++result_.overlaps;
    if (entry.stale_fence) ++result_.stale_fences;
    return entry;
  }

  void Count(Clock::time_point due, Clock::time_point now, const Lock& lock) {
    ++load_.acquired_;
    ++result_.acquired;
    const auto second = static_cast<std::size_t>((now - load_.started_) / std::chrono::seconds(1));
    if (result_.by_second.size() <= second) result_.by_second.resize(second + 1);
    ++result_.by_second[second];
    result_.acquire.Record(now - due);
    const Contest::Entry entry = Enter(lock, now);
    if (entry.let_go > due) result_.hand_over.Record(now - entry.let_go);
    if (entry.again) ++result_.again;
  }

  void Release() {
    const Clock::time_point now = Clock::now();
    contest_.Leave(lease_, now);
    lock_->Release([this, now](const absl::Status& status) {
      result_.release.Record(Clock::now() - now);
      worked_ += Clock::now() - asked_;
      lock_ = nullptr;
      if (status.ok()) {
        Next();
      } else {
        OnError(status);
      }
    });
  }

  void OnError(const absl::Status& status) {
    if (stopped_) return;
    ++result_.errors[ExitKind(ExitCodeOf(status))];
    At(Clock::now() + kAfterError, [this] { Next(); });
  }

  Load& load_;
  const LoadPlan& plan_;
  asio::io_context& io_;
  const Client client_;
  const std::string name_;
  Contest& contest_;
  const Sharing sharing_;
  Contest::Lease lease_;
  asio::steady_timer timer_;
  Clock::duration pause_{};   // Between the times when two calls are due; 0: there is no rate.
  Clock::duration offset_{};  // So that not all clients begin at once.
  Clock::time_point due_;
  Clock::time_point asked_;
  Clock::duration worked_{};
  std::unique_ptr<Lock> lock_;
  std::atomic<bool> stopped_ = false;
  LoadResult result_;
};

Load::Load(const LoadPlan& plan) : plan_(plan) {
  for (std::size_t i = 0; i < plan_.names.size(); ++i) {
    contests_.push_back(std::make_unique<Contest>(plan_.sharing.max_holders));
  }
}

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
  const detail::MutexLock lock(failure_mutex_);
  try {
    if (failure_) std::rethrow_exception(failure_);
  } catch (...) {
    return StatusOfException();
  }
  return CheckMemory();
}

Load::~Load() { End(); }

absl::StatusOr<std::unique_ptr<Load>> Load::Connect(const LoadPlan& plan,
                                                    const MakeClient& make_client) {
  auto load = std::make_unique<Load>(plan);
  RETURN_IF_ERROR(load->StartThreads());
  for (std::size_t i = 0; i < static_cast<std::size_t>(plan.clients); ++i) {
    asio::io_context& io = load->threads_[i % load->threads_.size()]->io();
    ASSIGN_OR_RETURN(auto client, make_client(io.get_executor()));
    load->workers_.push_back(std::make_unique<Worker>(*load, io, std::move(client), i));
    RETURN_IF_ERROR(load->workers_.back()->Connect());
  }
  return load;
}

void Load::Start() {
  started_ = Clock::now();
  for (const auto& worker : workers_) worker->Start();
}

void Load::End() {
  for (const auto& worker : workers_) worker->Stop();
  for (const auto& thread : threads_) thread->Join();
}

LoadResult Load::Finish() {
  LoadResult sum;
  sum.took = Clock::now() - started_;
  End();
  double squares = 0;
  for (const auto& worker : workers_) {
    const LoadResult& one = worker->result();
    const auto acquired = static_cast<double>(one.acquired);
    squares += acquired * acquired;
    sum.acquired += one.acquired;
    sum.per_second += PerSecond(one.acquired, plan_.in_bursts ? worker->worked() : sum.took);
    sum.by_second.resize(std::max(sum.by_second.size(), one.by_second.size()));
    for (std::size_t i = 0; i < one.by_second.size(); ++i) sum.by_second[i] += one.by_second[i];
    sum.acquire.Add(one.acquire);
    sum.release.Add(one.release);
    sum.hand_over.Add(one.hand_over);
    sum.again += one.again;
    for (const auto& [kind, count] : one.errors) sum.errors[kind] += count;
    sum.overlaps += one.overlaps;
    sum.stale_fences += one.stale_fences;
  }
  const auto all = static_cast<double>(sum.acquired);
  if (squares > 0) sum.fairness = all * all / (squares * static_cast<double>(workers_.size()));
  return sum;
}

}  // namespace holdfast::cli

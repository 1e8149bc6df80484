// The clients of one benchmark run, which take and release locks on their own threads.
#ifndef HOLDFAST_CLI_BENCH_LOAD_H_
#define HOLDFAST_CLI_BENCH_LOAD_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <exception>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "asio/any_io_executor.hpp"
#include "asio/io_context.hpp"
#include "cli/bench/plan.h"
#include "cli/bench/tally.h"
#include "holdfast/client.h"
#include "holdfast/detail/checked_mutex.h"
#include "holdfast/observer.h"

namespace holdfast::cli {

class Load {
 public:
  using MakeClient =
      std::function<absl::StatusOr<Client>(asio::any_io_executor, std::shared_ptr<Observer>)>;

  // Asks for a lock on each connection, so that all are connected.
  // Errors: the first client that cannot be made, or that the servers do not serve. kCancelled soon
  //   after `is_interrupted` has returned true.
  static absl::StatusOr<std::unique_ptr<Load>> Connect(const LoadPlan& plan,
                                                       const MakeClient& make_client,
                                                       std::function<bool()> is_interrupted);

  explicit Load(const LoadPlan& plan);
  Load(const Load&) = delete;
  Load& operator=(const Load&) = delete;
  // Waits until all locks are released.
  ~Load();

  // Connect() calls it. Fails if the system refuses a thread.
  absl::Status StartThreads();

  // Fails after an exception on a thread, or when memory has run out.
  absl::Status status() const;

  // Returns the start of the run. The clients call for locks until the plan's duration is over.
  std::chrono::steady_clock::time_point Start();
  std::uint64_t acquired() const;
  // The nodes that some client has found unable to grant locks, each with the first reason.
  std::map<std::string, std::string> unavailable_nodes() const;
  // Why some client polls instead of queueing, or "" if none has reported that.
  std::string polling_cause() const;
  // Ends the run. The clients stay connected, but call for no more locks.
  LoadResult Finish();

 private:
  class Thread;
  class Worker;
  class FailureObserver;

  Tally::Time Now() const { return std::chrono::steady_clock::now() - started_; }
  // Calls `event(tally, now)` while the run lasts, and returns `now`.
  template <class Event>
  Tally::Time Record(const Event& event);

  absl::Status AwaitConnections(std::vector<std::future<absl::Status>> cycles) const;
  absl::Status QueueOnce();
  absl::StatusOr<Tally::Time> TimeOfOneCycle();
  void Run(asio::io_context& io);
  absl::Status Await(std::future<absl::Status> result) const;
  // Fails as status() does, and if Connect() is interrupted.
  absl::Status CheckMayGoOn() const;

  const LoadPlan plan_;
  std::function<bool()> is_interrupted_;  // Only for the thread that calls Connect().
  Bursts bursts_;
  std::chrono::steady_clock::time_point started_;
  std::atomic<bool> finished_ = false;
  mutable detail::CheckedMutex mutex_;
  std::optional<Tally> tally_ ABSL_GUARDED_BY(mutex_);
  std::map<std::string, std::string> unavailable_nodes_ ABSL_GUARDED_BY(mutex_);
  std::string polling_cause_ ABSL_GUARDED_BY(mutex_);
  std::exception_ptr failure_ ABSL_GUARDED_BY(mutex_);  // The first exception on a thread.
  std::vector<std::unique_ptr<Thread>> threads_;
  std::vector<Client> connections_;
  std::vector<std::unique_ptr<Worker>> workers_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_LOAD_H_

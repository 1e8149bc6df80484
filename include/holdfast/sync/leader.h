// Leader election: runs a function on one of several hosts, for as long as that host leads.
//
//   holdfast::Leader leader(client, "scheduler");
//   absl::Status end = leader.Run([&](const holdfast::Term& term) {
//     while (!term.stop().stop_requested()) store.Write(NextStep(), term.fence());
//   }, stop);
//
// All hosts run this code. When the leader stops or dies, another host becomes the leader.
// `holdfast elect` does the same for commands, and holdfast/co_leader.h for coroutines.
#ifndef HOLDFAST_SYNC_LEADER_H_
#define HOLDFAST_SYNC_LEADER_H_

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/status/status.h"
#include "holdfast/detail/status_call.h"
#include "holdfast/options.h"
#include "holdfast/stats.h"
#include "holdfast/sync/client.h"

namespace holdfast {

namespace detail {
class Background;
class Candidate;
}  // namespace detail

// The options of a Leader.
struct LeaderOptions {
  // The TTL of the leader's lock, which decides how soon a dead leader is replaced. Another host
  // leads within `ttl` plus 50 ms, or within `ttl` plus `retry_delay` if the candidates have to
  // poll for the lock.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The pause between a candidate's attempts to become the leader. Candidates normally wait in the
  // lock's queue, so this matters only if they have to poll (see `AcquireOptions::fair`).
  std::chrono::milliseconds retry_delay{50};
};

// One period of leadership. A Term is valid until the leader's function returns.
class Term {
 public:
  // Creates a term. Leader does that, so you need it only to test a leader's function.
  Term(std::uint64_t fence, std::stop_token stop) : fence_(fence), stop_(std::move(stop)) {}

  // Returns the term's fencing token, a number that is larger than those of all earlier terms. Send
  // it with each write, so that your database can reject a former leader (see `Lock::fence`).
  std::uint64_t fence() const { return fence_; }

  // Returns a stop token that fires when the leader's function should return: shortly before
  // another host may become the leader, or when Leader::Run() is asked to stop.
  std::stop_token stop() const { return stop_; }

 private:
  std::uint64_t fence_;
  std::stop_token stop_;
};

// Takes part in a leader election, and runs a function for as long as this process leads.
//
// Threads: all members may be called from any thread.
// Destruction: calls Stop(). The function must not destroy its Leader.
class Leader {
 public:
  // Creates a candidate for the election `name`, which does nothing until Run() or Start(). The
  // leader holds the lock `name`, so `BlockingClient::Inspect` tells who leads.
  Leader(BlockingClient client, std::string name, LeaderOptions options = {});

  // Calls Stop(), and so waits for the leader's function to return.
  ~Leader();

  // A Leader cannot be copied.
  Leader(const Leader&) = delete;
  // A Leader cannot be assigned to.
  Leader& operator=(const Leader&) = delete;

  // Waits until this host leads, and calls `function` with a `const Term&` or without arguments.
  // If leadership is lost, Run waits to lead again, and calls the function again. When the function
  // returns for another reason, Run returns, and another host may lead at once.
  // Result: the result of the function, which returns void or absl::Status.
  // Errors: the errors of `Client::Acquire` that waiting cannot fix, such as kPermissionDenied.
  //   kFailedPrecondition if this Leader is already running.
  // Cancellation: after a stop request on `stop`, Run returns as soon as the function does, or at
  //   once with OK if this host does not lead.
  // Exceptions: if the function throws, Run gives up leadership and rethrows.
  template <class Function>
  absl::Status Run(Function function, const std::stop_token& stop = {}) {
    return RunElection(detail::ToStatusCall<Term>(std::move(function)), stop);
  }

  // Calls Run(function) on a background thread, and returns at once.
  // Errors: kFailedPrecondition if this Leader is running, if Stop() was not called since the
  //   last Start(), or if the client was created before a fork. kResourceExhausted if no thread is
  //   available.
  // Signals: the thread blocks signals. While the function runs, the thread has the signal mask of
  //   the caller of Start(), so processes that the function starts inherit that mask.
  template <class Function>
  absl::Status Start(Function function) {
    return StandInBackground(detail::ToStatusCall<Term>(std::move(function)));
  }

  // Ends the candidacy that Start() began, and waits for the leader's function to return. This has
  // the same effect as a stop request to Run(). Returns the result of Run(), or OK if the Leader
  // was not started. You may call Start() again afterwards.
  // Errors: kUnknown with the exception's message if the function threw. kFailedPrecondition if the
  //   function itself calls Stop(), because it cannot wait for itself. Term::stop() fires even
  //   then.
  // Threads: do not call Stop() in a callback of the client.
  absl::Status Stop();

  // Returns whether this host leads or waits to lead. After Start(), false means that the function
  // has returned or an error has ended the candidacy: Stop() returns the reason.
  bool running() const;

  // Returns the fencing token of the current term if this host leads, and 0 otherwise. The result
  // is always 0 if `ClientOptions::fencing` is off.
  std::uint64_t term() const;

  // Returns the counters of this candidate, without contacting Redis. `leading` is true from the
  // start of the function until it returns or the lock is lost, even without fencing.
  LeaderStats GetStats() const;

 private:
  absl::Status RunElection(const detail::StatusCall<Term>& function, const std::stop_token& stop);
  absl::Status StandInBackground(detail::StatusCall<Term> function);

  const BlockingClient client_;
  const std::unique_ptr<detail::Candidate> candidate_;
  const std::unique_ptr<detail::Background> background_;  // Last, because its thread uses the rest.
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_LEADER_H_

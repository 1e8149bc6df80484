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
#include <type_traits>
#include <utility>

#include "holdfast/detail/abseil.h"
#include "holdfast/detail/always_false.h"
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
  // The TTL of the leader's lock, which decides how soon a dead leader is replaced. After the
  // leader dies, another host leads within `ttl` plus 50 ms. If the candidates have to poll for the
  // lock instead of waiting in its queue, that takes up to `ttl` plus `retry_delay`.
  std::chrono::milliseconds ttl = AcquireOptions{}.ttl;
  // The pause between a candidate's attempts to become the leader. Candidates normally wait in a
  // queue in Redis instead of polling. So this pause matters only if they cannot use the queue, for
  // example because ACL permissions are missing (`AcquireOptions::fair` lists the cases).
  std::chrono::milliseconds retry_delay{50};
};

// One uninterrupted period in which this process is the leader. A Leader passes a Term to your
// function, and the Term is valid until that function returns.
class Term {
 public:
  // Creates a Term with the given fencing token and stop token. A Leader creates its own terms, so
  // you need this constructor only to call your function in a test.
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
// Destruction: the destructor calls Stop(), which waits for your function to return. So your
//   function must not destroy its own Leader.
class Leader {
 public:
  // Creates a candidate for the election `name`. The candidate does nothing until you call Run() or
  // Start(). The leader holds the lock `name`, so `BlockingClient::Inspect` tells who leads.
  Leader(BlockingClient client, std::string name, LeaderOptions options = {});

  // Does not compile, because a Leader gets its function later. Pass it to Run() or Start().
  template <class Function>
    requires(!std::is_convertible_v<Function, LeaderOptions>)
  Leader(BlockingClient client, std::string name, Function&&)
      : Leader(std::move(client), std::move(name)) {
    static_assert(detail::kAlwaysFalse<Function>,
                  "the third argument is LeaderOptions, such as {.ttl = 10s}. Pass your function "
                  "to leader.Run() or leader.Start()");
  }

  // Calls Stop(), and so waits for the leader's function to return.
  ~Leader();

  // A Leader cannot be copied.
  Leader(const Leader&) = delete;
  // A Leader cannot be assigned to.
  Leader& operator=(const Leader&) = delete;

  // Waits until this host leads, and calls `function` with a `const Term&`, with the
  // std::stop_token of Term::stop(), or without arguments. The function may be move-only.
  // If leadership is lost, Run waits to lead again, and calls the function again. An error that the
  // function has returned in that case goes to the client's log. When the function returns for
  // another reason, Run returns, and another host may lead at once.
  // Result: the function's error, or OK. The function may return the same types as a job of
  //   `Scheduler::Add`, such as void, absl::Status or a std::expected.
  // Errors: Run fails if the leader's lock cannot be acquired for a reason that waiting cannot fix,
  //   such as kPermissionDenied (see `Client::Acquire`). It fails with kFailedPrecondition if this
  //   Leader is already running.
  // Cancellation: a stop request on `stop` fires Term::stop(), and Run returns as soon as the
  //   function does. If this host is not the leader, Run returns OK at once.
  // Exceptions: if the function throws, Run gives up leadership and rethrows.
  template <class Function>
  absl::Status Run(Function function, const std::stop_token& stop = {}) {
    return RunElection(detail::ToStatusCall<Term>(std::move(function)), stop);
  }

  // Takes part in the election on a background thread, and returns at once. That thread calls
  // Run(function), so `function` runs whenever this host leads. Call Stop() to leave the election.
  // If an error or an exception ends the election, the client logs it, and Stop() returns it.
  // Errors: kFailedPrecondition if this Leader is running, if Stop() was not called since the
  //   last Start(), or if the client was created before a fork. kResourceExhausted if no thread is
  //   available.
  // Signals: the background thread blocks all signals, except while `function` runs. During that
  //   time, it has the signal mask of the thread that called Start(), so processes that `function`
  //   starts inherit that mask.
  template <class Function>
  absl::Status Start(Function function) {
    return StandInBackground(detail::ToStatusCall<Term>(std::move(function)));
  }

  // Leaves the election that Start() joined. If this host is the leader, Stop() fires Term::stop(),
  // and waits for your function to return. Returns the result of the background call of Run(), or
  // OK if the Leader was not started. You may call Start() again afterwards.
  // Errors: kUnknown with the exception's message if the function threw. kFailedPrecondition if the
  //   function itself calls Stop(), because it cannot wait for its own return. Term::stop() fires
  //   even in that case.
  // Threads: do not call Stop() in a callback that the BlockingClient runs, such as an observer.
  absl::Status Stop();

  // Returns whether this host leads or waits to lead. If the result is false although you have
  // called Start(), either your function has returned or an error has occurred. Call Stop() to get
  // the reason.
  bool running() const;

  // Returns the fencing token of the leader's lock if this host is the leader, and 0 otherwise. The
  // result is always 0 if `ClientOptions::fencing` is off.
  std::uint64_t term() const;

  // Returns whether this candidate is the leader, and how often it has become the leader. Does not
  // contact Redis. `LeaderStats::leading` is true from the start of your function until it returns
  // or the lock is lost. Unlike term(), this also works if `ClientOptions::fencing` is off.
  LeaderStats GetStats() const;

 private:
  absl::Status RunElection(detail::StatusCall<Term> function, const std::stop_token& stop);
  absl::Status StandInBackground(detail::StatusCall<Term> function);

  const BlockingClient client_;
  const std::unique_ptr<detail::Candidate> candidate_;
  const std::unique_ptr<detail::Background> background_;  // Last, because its thread uses the rest.
};

}  // namespace holdfast

#endif  // HOLDFAST_SYNC_LEADER_H_

// Leader election: runs a coroutine on one of several hosts, for as long as that host leads.
//
//   holdfast::CoLeader leader(client, "relay",
//       [&](const holdfast::Term& term) -> asio::awaitable<void> {
//         while (true) co_await RelayNext(term.fence());  // Cancelled when the term ends.
//       });
//   co_await (leader.Run(asio::use_awaitable) || signals.async_wait(asio::use_awaitable));
#ifndef HOLDFAST_CO_LEADER_H_
#define HOLDFAST_CO_LEADER_H_

#include <cstdint>
#include <memory>
#include <stop_token>
#include <string>
#include <utility>

#include "holdfast/client.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/co_call.h"
#include "holdfast/stats.h"
#include "holdfast/sync/leader.h"

namespace holdfast {

// Takes part in a leader election, and runs a coroutine for as long as this process leads. A
// CoLeader works like a `Leader` (holdfast/sync/leader.h), but runs on the executor of a Client,
// and starts no thread. A Leader and a CoLeader can take part in the same election.
//
// Threads: all members may be called from any thread, and the executor may have many threads. The
//   coroutine runs on a strand of its own.
// Lifetime: a CoLeader holds a copy of the Client, and must not outlive the executor's context.
// Destruction: the destructor asks Run to stop, but does not wait for it. Everything that your
//   coroutine refers to must live until Run has completed.
class CoLeader {
 public:
  // Creates a candidate for the election `name`. The candidate does nothing until you call Run.
  // `function` is the coroutine that runs while this host leads. It takes a `const Term&`, a
  // std::stop_token or no arguments, and returns an asio::awaitable of any result that
  // `Leader::Run` accepts. The CoLeader stores the function, so the captures of a lambda stay valid
  // while it runs.
  // Cancellation: when the leadership is about to end (Term::stop() fires), the coroutine is
  //   cancelled. The operation that it awaits is aborted, and a later co_await throws. If the
  //   coroutine does not catch that exception, it is treated as having returned OK. To await
  //   something after the cancellation, first call asio::this_coro::reset_cancellation_state.
  template <class Function>
  CoLeader(Client client, std::string name, Function function, LeaderOptions options = {})
      : parts_(MakeParts(std::move(client), std::move(name),
                         detail::ToAsyncCall<Term>(std::move(function)), options)) {}

  // Asks Run to stop, but does not wait for it. Everything that the function refers to must live
  // until Run has completed.
  ~CoLeader();

  // A CoLeader cannot be copied.
  CoLeader(const CoLeader&) = delete;
  // A CoLeader cannot be assigned to.
  CoLeader& operator=(const CoLeader&) = delete;

  // Waits until this host leads, and runs the function that you passed to the constructor. If
  // leadership is lost, Run waits to lead again, and runs the function again. An error that the
  // function has returned in that case goes to the client's log. When the function ends for another
  // reason, Run completes, and another host may lead at once.
  // Signature: void(absl::Status), with the result of the function.
  // Errors: Run fails if the leader's lock cannot be acquired for a reason that waiting cannot fix,
  //   such as kPermissionDenied, and in the other cases of `Leader::Run`. The error is kUnknown
  //   with the exception's message if the function threw.
  // Cancellation: after a cancellation or a stop request on `stop`, Run completes as soon as the
  //   function has ended and the lock is released. If this host is not the leader, Run completes at
  //   once with OK. At shutdown, wait until Run has completed before you close the client.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Run(std::stop_token stop, CompletionToken&& completion_token) {
    return detail::InitiateStoppable(
        std::forward<CompletionToken>(completion_token), parts_.client.get_executor(),
        [parts = parts_, stop = std::move(stop)](const std::stop_token& cancelled,
                                                 detail::Completion<absl::Status> done) {
          StartRun(parts, stop, cancelled, std::move(done));
        });
  }

  // Takes part in the election, and runs your function whenever this host leads. This overload
  // takes no stop token, and is otherwise the same as `Run(stop, completion_token)`. To leave the
  // election, cancel the operation or destroy the CoLeader.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Run(CompletionToken&& completion_token) {
    return Run(std::stop_token(), std::forward<CompletionToken>(completion_token));
  }

  // Returns the fencing token of the leader's lock if this host is the leader, and 0 otherwise. The
  // result is always 0 if `ClientOptions::fencing` is off.
  std::uint64_t term() const;

  // Returns whether this candidate is the leader, and how often it has become the leader. Does not
  // contact Redis.
  LeaderStats GetStats() const;

 private:
  class ElectionLoop;
  struct Parts {
    Client client;
    std::shared_ptr<detail::Candidate> candidate;
    std::shared_ptr<detail::AsyncCall<Term>> function;
    std::stop_source destroyed;
  };

  static Parts MakeParts(Client client, std::string name, detail::AsyncCall<Term> function,
                         const LeaderOptions& options);
  static void StartRun(const Parts& parts, const std::stop_token& stop,
                       const std::stop_token& cancelled, detail::Completion<absl::Status> done);

  Parts parts_;
};

}  // namespace holdfast

#endif  // HOLDFAST_CO_LEADER_H_

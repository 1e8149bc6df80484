// The asynchronous form of InitServers (holdfast/sync/init.h).
//
//   const Initializer initializer(io.get_executor(), config.locks);
//   absl::Status ready = co_await initializer.Run(asio::use_awaitable);
#ifndef HOLDFAST_INIT_H_
#define HOLDFAST_INIT_H_

#include <stop_token>
#include <utility>

#include "asio/any_io_executor.hpp"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/initiate.h"
#include "holdfast/options.h"
#include "holdfast/sync/init.h"

namespace holdfast {

// Waits until the servers grant locks, as InitServers does, but asynchronously. Construct it with
// the options, and then call Run.
class Initializer {
 public:
  // Stores the executor and the options for Run. It does not contact the servers yet.
  Initializer(asio::any_io_executor executor, ClientOptions client, InitOptions options = {})
      : executor_(std::move(executor)), client_(std::move(client)), options_(std::move(options)) {}

  // Completes with OK once it has acquired and released a test lock. An empty server looks like one
  // that has lost its locks, so it grants none for 30 seconds after a client first connects. Run
  // waits for that time. Callbacks run on the executor, and this object need not outlive the call.
  // Signature: void(absl::Status).
  // Errors: the same as for InitServers. The call fails if the servers are not ready within
  //   `InitOptions::wait`, and fails at once if they refuse this client or an option is invalid.
  // Cancellation: completes with kCancelled.
  template <ASIO_COMPLETION_TOKEN_FOR(void(absl::Status)) CompletionToken>
  auto Run(CompletionToken&& completion_token) const {
    std::stop_source stop;
    return detail::Initiate<absl::Status>(
        std::forward<CompletionToken>(completion_token), executor_,
        [self = *this, stop](detail::Completion<absl::Status> done) {
          self.Start(stop.get_token(), std::move(done));
        },
        [stop]() mutable { stop.request_stop(); });
  }

 private:
  void Start(const std::stop_token& cancel, detail::Completion<absl::Status> done) const;

  asio::any_io_executor executor_;
  ClientOptions client_;
  InitOptions options_;
};

}  // namespace holdfast

#endif  // HOLDFAST_INIT_H_

// The asynchronous form of InitServers (holdfast/sync/init.h).
//
//   const Initializer initializer(io.get_executor(), config.locks);
//   absl::Status ready = co_await initializer.Run(asio::use_awaitable);
#ifndef HOLDFAST_INIT_H_
#define HOLDFAST_INIT_H_

#include <stop_token>
#include <utility>

#include "absl/status/status.h"
#include "asio/any_io_executor.hpp"
#include "holdfast/detail/initiate.h"
#include "holdfast/options.h"
#include "holdfast/sync/init.h"

namespace holdfast {

// Prepares new servers for locks, as InitServers does, but asynchronously. It is a class that holds
// the options because gcc 12 would destroy them twice if they were temporaries in a `co_await`
// expression (see Client).
class Initializer {
 public:
  // Stores the executor and the options for Run. It does not contact the servers yet.
  Initializer(asio::any_io_executor executor, ClientOptions client, InitOptions options = {})
      : executor_(std::move(executor)), client_(std::move(client)), options_(std::move(options)) {}

  // Sets up empty servers, and completes with OK once it has acquired and released a test lock.
  // InitServers has the details and the errors. Callbacks run on the executor, and this object need
  // not outlive the call.
  // Signature: void(absl::Status).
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

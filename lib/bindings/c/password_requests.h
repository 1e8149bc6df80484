// Asks the program for passwords, with HOLDFAST_EVENT_PASSWORD.
#ifndef HOLDFAST_BINDINGS_C_PASSWORD_REQUESTS_H_
#define HOLDFAST_BINDINGS_C_PASSWORD_REQUESTS_H_

#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <utility>

#include "absl/status/statusor.h"
#include "bindings/c/queue.h"
#include "holdfast/credentials.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::c {

// Any thread may call the members.
class PasswordRequests {
 public:
  explicit PasswordRequests(std::shared_ptr<Queue> queue) : queue_(std::move(queue)) {}

  // Pushes the event, and blocks until it is answered or its time is over. This is the client's
  // CredentialsProvider, so it has a thread of its own.
  absl::StatusOr<Credentials> Ask(const Endpoint& server);

  // Answers the event with `tag`. Only the first answer counts.
  void Answer(std::uint64_t tag, absl::StatusOr<Credentials> answer);

  // Ends the present and all later calls of Ask(), so that their threads do not outlast the client.
  void Close();

 private:
  const std::shared_ptr<Queue> queue_;
  detail::CheckedMutex mutex_;
  bool is_closed_ ABSL_GUARDED_BY(mutex_) = false;
  std::uint64_t last_tag_ ABSL_GUARDED_BY(mutex_) = 0;
  std::map<std::uint64_t, std::promise<absl::StatusOr<Credentials>>> unanswered_
      ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::c

#endif  // HOLDFAST_BINDINGS_C_PASSWORD_REQUESTS_H_

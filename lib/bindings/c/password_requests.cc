#include "bindings/c/password_requests.h"

#include <chrono>

#include "bindings/c/errors.h"

namespace holdfast::c {

absl::StatusOr<Credentials> PasswordRequests::Ask(const Endpoint& server) {
  detail::MutexLock guard(mutex_);
  if (is_closed_) return ClosedError();
  const std::uint64_t tag = ++last_tag_;
  std::future<absl::StatusOr<Credentials>> answer = unanswered_[tag].get_future();
  guard.unlock();

  const bool was_asked = queue_->Push(
      {.type = HOLDFAST_EVENT_PASSWORD, .tag = tag, .status = absl::UnknownError(server.name())});
  if (was_asked) answer.wait_for(std::chrono::seconds(30));
  // This does nothing if the program has answered.
  Answer(tag, absl::DeadlineExceededError("the password function gave no result in 30 s"));
  return answer.get();
}

void PasswordRequests::Answer(std::uint64_t tag, absl::StatusOr<Credentials> answer) {
  const detail::MutexLock guard(mutex_);
  const auto request = unanswered_.find(tag);
  if (request == unanswered_.end()) return;
  request->second.set_value(std::move(answer));
  unanswered_.erase(request);
}

void PasswordRequests::Close() {
  const detail::MutexLock guard(mutex_);
  is_closed_ = true;
  for (auto& [tag, answer] : unanswered_) answer.set_value(ClosedError());
  unanswered_.clear();
}

}  // namespace holdfast::c

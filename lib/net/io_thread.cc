#include "net/io_thread.h"

#include <exception>
#include <string>
#include <utility>

#include "net/loss_watch.h"
#include "net/system.h"

namespace holdfast::detail {

absl::StatusOr<std::shared_ptr<IoThread>> IoThread::Start(bool busy_poll) {
  try {
    return std::make_shared<IoThread>(busy_poll)->NewHandle();
  } catch (const std::exception& error) {
    return absl::ResourceExhaustedError(std::string("no thread for the client: ") + error.what());
  }
}

IoThread::IoThread(bool busy_poll)
    : loop_(std::make_shared<IoLoop>(busy_poll)),
      thread_(std::make_unique<std::thread>(
          net::StartThread("holdfast-io", [loop = loop_] { loop->Run(); }))) {}

IoThread::~IoThread() {
  if (loop_->forked()) {
    // The thread does not exist in the child, and the epoll set belongs to the parent, so both are
    // leaked.
    static_cast<void>(thread_.release());
    static_cast<void>(new std::shared_ptr<IoLoop>(std::move(loop_)));
    // The destructor of its condition variable would hang if a thread of the parent was waiting.
    static_cast<void>(new std::shared_ptr<CallbackCalls>(callback_calls_));
    return;
  }
  loop_->End();
  // The last lock may be destroyed in a callback on the thread itself. Then the thread ends by
  // itself.
  if (thread_->get_id() == std::this_thread::get_id()) {
    thread_->detach();
  } else {
    thread_->join();
  }
}

std::shared_ptr<IoThread> IoThread::NewHandle() {
  return {this, [self = shared_from_this()](IoThread* thread) { thread->RequestTurn(); }};
}

void IoThread::EndCallbackCalls() {
  if (loop_->forked()) return;
  callback_calls_->Close();
  if (CheckCaller().ok()) callback_calls_->AwaitAll();
}

absl::Status IoThread::CheckCaller() const {
  if (loop_->forked()) return net::ForkedError();
  if (loop_->io().get_executor().running_in_this_thread() || net::LossWatch::IsThisThread()) {
    return absl::FailedPreconditionError("a callback must not wait for its own thread");
  }
  return absl::OkStatus();
}

}  // namespace holdfast::detail

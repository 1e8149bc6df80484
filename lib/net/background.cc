#include "net/background.h"

#include <asio/error.hpp>
#include <asio/multiple_exceptions.hpp>
#include <asio/system_error.hpp>
#include <cstddef>
#include <string>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/detail/result.h"
#include "net/clock.h"
#include "net/system.h"

namespace holdfast::detail {
namespace {

thread_local const Background* adopted_by = nullptr;

}  // namespace

std::string TextOfException(const std::exception_ptr& thrown) {
  if (thrown == nullptr) return "";
  try {
    std::rethrow_exception(thrown);
  } catch (const asio::multiple_exceptions& errors) {  // From `||` and `&&`.
    return TextOfException(errors.first_exception());
  } catch (const std::exception& error) {
    return error.what();
  } catch (const std::string& text) {
    return text;
  } catch (const char* text) {
    return text != nullptr ? text : "";
  } catch (...) {
    return "";
  }
}

absl::Status StatusOfCall(const CallEnd& end, const char* who) {
  if (end.error == nullptr) return end.status;
  const std::string text = TextOfException(end.error);
  return absl::UnknownError(
      absl::StrCat(who, " threw an exception", text.empty() ? "" : ": ", text));
}

std::string ErrorForLog(const absl::Status& error) {
  constexpr std::size_t kLongestError = 2'000;
  return core::Printable(error.ToString(absl::StatusToStringMode::kWithNoExtraData), kLongestError);
}

bool WasInterrupted(const CallEnd& end, const std::stop_token& stop) {
  if (end.error == nullptr || !stop.stop_requested()) return false;
  try {
    std::rethrow_exception(end.error);
  } catch (const asio::system_error& error) {
    return error.code() == asio::error::operation_aborted;
  } catch (const asio::multiple_exceptions& errors) {  // From `||` and `&&`.
    return WasInterrupted({.error = errors.first_exception()}, stop);
  } catch (...) {
    return false;
  }
}

absl::StatusOr<SoleRun::Ticket> SoleRun::Begin(const char* what) {
  const MutexLock lock(mutex_);
  if (!ticket_.expired()) {
    return absl::FailedPreconditionError(std::string(what) + " is already running");
  }
  Ticket ticket = std::make_shared<const bool>();
  ticket_ = ticket;
  return ticket;
}

bool SoleRun::running() const {
  const MutexLock lock(mutex_);
  return !ticket_.expired();
}

// The thread remains if the function has called exit(3), which destroys a static object.
Background::~Background() {
  Stop().IgnoreError();
  static_cast<void>(thread_.release());
}

absl::Status Background::Start(const char* thread_name, Function function) {
  const MutexLock lock(mutex_);
  if (thread_ != nullptr) {
    return absl::FailedPreconditionError("Start() was called before: call Stop() first");
  }
  stop_ = {};
  fork_generation_ = net::ForkGeneration();
  auto run = [this, function = std::move(function)]() mutable {
    Adopt();
    result_ = StatusOfCall(CallCatching(function, stop_.get_token()), "the function");
  };
  try {
    thread_ = std::make_unique<std::thread>(net::StartThread(thread_name, std::move(run)));
  } catch (const std::system_error& error) {
    return absl::ResourceExhaustedError(std::string("cannot start a thread: ") + error.what());
  }
  return absl::OkStatus();
}

absl::Status Background::Stop() {
  if (adopted_by == this) {
    stop_.request_stop();
    return absl::FailedPreconditionError(
        "Stop() cannot wait for its own caller: the stop is requested, call Stop() on another "
        "thread to wait for it");
  }
  const MutexLock lock(mutex_);
  if (thread_ == nullptr) return absl::OkStatus();
  if (fork_generation_ != net::ForkGeneration()) {
    // The thread does not exist in the child, so it is leaked.
    static_cast<void>(thread_.release());
    return net::ForkedError();
  }
  stop_.request_stop();
  std::exchange(thread_, nullptr)->join();
  return result_;
}

void Background::Adopt() const { adopted_by = this; }

}  // namespace holdfast::detail

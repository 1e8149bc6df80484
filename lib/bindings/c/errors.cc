#include "bindings/c/errors.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "base/remedies.h"
#include "holdfast/errors.h"

// NOLINTNEXTLINE(readability-identifier-naming)
struct holdfast_error {
  holdfast_code code = HOLDFAST_OTHER;
  std::string message = {};
  std::string holder = {};
  std::int64_t remaining_ms = -1;
  std::string outcome = {};
};

namespace holdfast::c {
namespace {

// This error is never freed.
holdfast_error out_of_memory = {.message = "out of memory"};

holdfast_code CodeOf(const absl::Status& status) {
  if (IsHeldByOther(status)) return HOLDFAST_HELD;
  if (IsUndecided(status)) return HOLDFAST_UNDECIDED;
  if (IsNoQuorum(status) || IsRunRefused(status)) return HOLDFAST_NO_QUORUM;
  if (IsLost(status)) return HOLDFAST_LOST;
  if (IsMisconfigured(status)) return HOLDFAST_MISCONFIGURED;
  if (IsAlreadyRun(status)) return HOLDFAST_ALREADY_RUN;
  if (absl::IsCancelled(status)) return HOLDFAST_CANCELLED;
  if (absl::IsInvalidArgument(status)) return HOLDFAST_INVALID_ARGUMENT;
  if (absl::IsPermissionDenied(status)) return HOLDFAST_PERMISSION_DENIED;
  return HOLDFAST_OTHER;
}

}  // namespace

absl::Status ClosedError() { return absl::CancelledError(kClientClosed); }

absl::Status LossOf(std::string_view name, std::string_view why) {
  return MakeError(name, {.kind = Failure::Kind::kLost, .summary = std::string(why)});
}

absl::Status NotHeldError(holdfast_lock number) {
  return LossOf("lock " + std::to_string(number), "it was released before, or was not acquired");
}

absl::Status WaitCancelledError() {
  return absl::CancelledError("the wait for the lock was cancelled");
}

absl::Status StatusOf(const Inspection& inspection) {
  using State = LockVerdict::State;
  const LockVerdict& lock = inspection.verdict;
  if (lock.state == State::kFree || lock.state == State::kSplit) return absl::OkStatus();
  if (lock.state != State::kUnknown) {
    return MakeError(lock.name, {.kind = Failure::Kind::kHeld,
                                 .summary = "it is held",
                                 .holder = lock.holder,
                                 .remaining = lock.remaining});
  }
  std::string why = "too few servers can tell who holds it";
  for (const NodeView& view : inspection.nodes) {
    const std::string& reason = view.admission.empty() ? view.reason : view.admission;
    if (view.denied) return absl::PermissionDeniedError(view.node + ": " + reason);
    if (!reason.empty()) why += "; " + view.node + ": " + reason;
  }
  return MakeError(lock.name, {.kind = Failure::Kind::kNoQuorum, .summary = why});
}

absl::Status StatusOf(const BreakResult& result) {
  return result.removed ? absl::OkStatus() : LossOf(result.lock.name, "there was nothing to break");
}

// A job's default wait usually ends during the quarantine, before the servers can refuse the run
// with their own advice.
absl::Status WithQuarantineAdvice(const absl::Status& status) {
  if (!IsNoQuorum(status)) return status;
  const Failure failure = GetFailure(status).value_or(Failure());
  const bool is_in_quarantine =
      std::ranges::contains(failure.votes, Vote::kQuarantined, &NodeVote::vote);
  if (!is_in_quarantine) return status;
  return core::WithRemedies(
      status,
      {"To run the job after this wait, set its option `unknown` to run, which risks a repeat"});
}

holdfast_error* ToError(const absl::Status& status) noexcept try {
  if (status.ok()) return nullptr;
  const Failure failure = GetFailure(status).value_or(Failure());
  return new holdfast_error{.code = CodeOf(status),
                            .message = std::string(status.message()),
                            .holder = failure.holder,
                            .remaining_ms = failure.remaining ? failure.remaining->count() : -1,
                            .outcome = IsRunRefused(status) ? kOutcomeUnknown : failure.outcome};
} catch (const std::exception&) {
  return &out_of_memory;
}

holdfast_error* ToError(const std::exception& exception) noexcept try {
  return new holdfast_error{.message = exception.what()};
} catch (const std::exception&) {
  return &out_of_memory;
}

}  // namespace holdfast::c

holdfast_code holdfast_error_code(const holdfast_error* error) {
  return error == nullptr ? HOLDFAST_OK : error->code;
}

const char* holdfast_error_message(const holdfast_error* error) {
  return error == nullptr ? "" : error->message.c_str();
}

const char* holdfast_error_holder(const holdfast_error* error) {
  return error == nullptr ? "" : error->holder.c_str();
}

int64_t holdfast_error_remaining_ms(const holdfast_error* error) {
  return error == nullptr ? -1 : error->remaining_ms;
}

const char* holdfast_error_outcome(const holdfast_error* error) {
  return error == nullptr ? "" : error->outcome.c_str();
}

void holdfast_error_free(holdfast_error* error) {
  if (error != &holdfast::c::out_of_memory) delete error;
}

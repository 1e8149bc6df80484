#include "lock/core/run_outcome.h"

#include "absl/strings/cord.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "lock/core/revocation.h"

namespace holdfast::core {
namespace {

constexpr char kMaxHoldPayloadUrl[] = "holdfast/max-hold";

// Whatever interrupted work reports, such as "signal 15", says nothing about the job itself (J26).
std::string OutcomeOfRecoverableRun(const RunEnd& end, Loss loss) {
  if (loss != Loss::kNone && end.loss_replaces != LossReplaces::kNothing) {
    return loss == Loss::kMaxHold ? kOutcomeMaxHold : kOutcomeLost;
  }
  const bool was_cancelled = end.result == absl::StatusCodeToString(absl::StatusCode::kCancelled);
  const bool was_stopped = end.was_told_to_stop || was_cancelled || end.result == kClosedByUser;
  return was_stopped ? kOutcomeStopped : end.result;
}

}  // namespace

std::string OutcomeOfRun(const RunEnd& end, Loss loss) {
  if (end.is_recoverable) return OutcomeOfRecoverableRun(end, loss);
  const bool claims_success = IsSuccess(end.result);
  const bool yields_to_loss = end.loss_replaces == LossReplaces::kAnyResult ||
                              (end.loss_replaces == LossReplaces::kSuccess && claims_success);
  if (loss != Loss::kNone && yields_to_loss) {
    if (end.is_from_c) return kOutcomeLostInC;
    return loss == Loss::kMaxHold ? kOutcomeMaxHold : kOutcomeLost;
  }
  // Many programs report a success when they are asked to end, however far they have got.
  return claims_success && end.was_told_to_stop ? kOutcomeStopped : end.result;
}

void MarkAsMaxHold(absl::Status& loss) { loss.SetPayload(kMaxHoldPayloadUrl, absl::Cord()); }

Loss LossShownBy(const absl::Status& released) {
  if (!IsLost(released) || WhyGone(released) == Revocation::kReleased) return Loss::kNone;
  return released.GetPayload(kMaxHoldPayloadUrl) ? Loss::kMaxHold : Loss::kLost;
}

}  // namespace holdfast::core

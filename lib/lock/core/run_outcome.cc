#include "lock/core/run_outcome.h"

#include "absl/strings/cord.h"
#include "holdfast/errors.h"
#include "lock/core/revocation.h"

namespace holdfast::core {
namespace {

constexpr char kMaxHoldPayloadUrl[] = "holdfast/max-hold";

}  // namespace

std::string OutcomeOfRun(const RunEnd& end, Loss loss) {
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

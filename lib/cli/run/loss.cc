#include "cli/run/loss.h"

#include <algorithm>
#include <optional>

#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/report.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "net/clock.h"

namespace holdfast::cli {

using std::chrono::milliseconds;
using std::chrono::nanoseconds;

constexpr char kCheckWork[] = "Check how far the command got before you run it again";

nanoseconds LossPolicy::margin() const {
  const nanoseconds least = std::min<nanoseconds>(milliseconds(5), nanoseconds(ttl) / 4);
  return std::clamp<nanoseconds>(nanoseconds(ttl) / 20, least, milliseconds(250));
}

Deadlines LossPolicy::Before(core::TimePoint end) const {
  if (on_lost == OnLost::kIgnore) return {};
  const core::TimePoint kill_at = end - margin();
  return {on_lost == OnLost::kTerm ? kill_at - grace : kill_at, kill_at};
}

Deadlines LossPolicy::AtOnce(core::TimePoint now, const Deadlines& planned) const {
  if (on_lost == OnLost::kIgnore) return {};
  if (on_lost == OnLost::kKill) return {now, now};
  return {now, std::min(planned.kill_at, now + grace)};
}

LossReport::LossReport(const std::string& name, const LossPolicy& policy)
    : name_(Printable(name)),
      policy_(policy),
      hold_end_(policy.max_hold.count() == 0 ? core::kNever : net::Now() + policy.max_hold) {}

bool LossReport::MaxHoldIsOver(nanoseconds after) const {
  return net::Now() + after >= hold_end_ - policy_.margin() - policy_.grace;
}

bool LossReport::IsOnlyMaxHold() const {
  return !watchdog_gone_ && pause_.count() == 0 && !LastExtensionFailed() && MaxHoldIsOver();
}

std::string LossReport::Reason() const {
  if (watchdog_gone_) return "the watchdog process ended";
  if (pause_.count() > 0) {
    const auto pause = std::chrono::floor<milliseconds>(pause_);
    return absl::StrCat("holdfast itself was stopped for ", core::FormatDuration(pause));
  }
  if (LastExtensionFailed()) return Brief(last_extension_);
  if (!MaxHoldIsOver()) return "it could not be extended in time";
  return absl::StrCat("its --max-hold of ", core::FormatDuration(policy_.max_hold), " is over");
}

std::string LossReport::Threat() const { return absl::StrCat(name_, ": ", Reason()); }

std::string LossReport::Loss() const {
  if (IsOnlyMaxHold()) return Threat();
  // The text of such an extension begins with "lost".
  if (!watchdog_gone_ && pause_.count() == 0 && IsLost(last_extension_)) return Threat();
  return absl::StrCat(name_, ": lost: ", Reason());
}

std::string LossReport::OutageText() const {
  const std::optional<Failure> failure = GetFailure(last_extension_);
  return failure && failure->kind == Failure::Kind::kNoQuorum ? core::VotesText(*failure) : "";
}

absl::Status LossReport::AsStatus(const std::string& outcome) const {
  const std::string message = absl::StrCat(Loss(), "; ", outcome);
  if (pause_.count() > 0) {
    return core::WithRemedies(
        absl::FailedPreconditionError(message),
        {kCheckWork, "Check whether the host was suspended or overloaded, or raise --ttl"});
  }
  const absl::Status status =
      core::Reworded(last_extension_, absl::StatusCode::kFailedPrecondition, message);
  if (IsOnlyMaxHold()) {
    return core::WithRemedies(status, {"If the command needs more time, raise --max-hold"});
  }
  if (watchdog_gone_) return core::WithRemedies(status, {kCheckWork});
  if (IsLost(last_extension_)) {
    return core::WithRemedies(
        status, {kCheckWork, "Find out whether somebody removed the lock, or Redis lost its data"});
  }
  return core::WithRemedies(status, {kCheckWork, "A longer --ttl survives longer outages"});
}

}  // namespace holdfast::cli

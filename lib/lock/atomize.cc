// Helpers for the templates that run a function under a lock (holdfast/detail/held_call.h).
#include <optional>
#include <string>

#include "absl/strings/cord.h"
#include "absl/strings/str_cat.h"
#include "absl/strings/strip.h"
#include "base/remedies.h"
#include "base/status.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "lock/core/run_outcome.h"

namespace holdfast {
namespace {

// An error keeps the message of its inner error under this key, and each payload of the inner error
// under this key followed by the payload's own.
constexpr char kInnerErrorUrl[] = "holdfast/inner/";

}  // namespace

std::optional<absl::Status> GetInnerLockError(const absl::Status& status) {
  const auto message = status.GetPayload(kInnerErrorUrl);
  if (!message.has_value()) return std::nullopt;
  absl::Status inner = absl::UnknownError(std::string(*message));
  status.ForEachPayload([&inner](absl::string_view url, const absl::Cord& payload) {
    if (absl::ConsumePrefix(&url, kInnerErrorUrl) && !url.empty()) inner.SetPayload(url, payload);
  });
  const std::optional<Failure> failure = GetFailure(inner);
  if (!failure) return std::nullopt;
  return core::Reworded(inner, core::CodeOf(failure->kind), std::string(*message));
}

}  // namespace holdfast

namespace holdfast::detail {

absl::Status AsResultOfFunction(absl::Status result) {
  const bool means_not_run = IsHeldByOther(result) || IsNoQuorum(result) || IsUndecided(result) ||
                             IsAlreadyRun(result) || IsRunRefused(result);
  if (!means_not_run) return result;
  absl::Status outer = absl::UnknownError(
      absl::StrCat("the function has run, and failed to get another lock: ", result.message()));
  outer.SetPayload(kInnerErrorUrl, absl::Cord(result.message()));
  result.ForEachPayload([&outer](absl::string_view url, const absl::Cord& payload) {
    outer.SetPayload(absl::StrCat(kInnerErrorUrl, url), payload);
  });
  return outer;
}

std::string OutcomeOf(const absl::Status& result) {
  return result.ok() ? core::kOutcomeOk : absl::StatusCodeToString(result.code());
}

absl::Status LossOf(const std::string& name, const absl::Status& release) {
  std::optional<Failure> failure = GetFailure(release);
  if (!failure || failure->kind != Failure::Kind::kLost) return absl::OkStatus();
  failure->summary =
      "the function has run, but the lock was lost before it returned: " + failure->summary;
  return core::WithRemedies(core::MakeFailure(name, *failure), core::RemediesOf(release));
}

}  // namespace holdfast::detail

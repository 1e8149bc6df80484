#include "base/status.h"

namespace holdfast::core {
namespace {

std::string Ms(milliseconds duration) { return std::to_string(duration.count()) + " ms"; }

}  // namespace

absl::Status Reworded(const absl::Status& status, absl::StatusCode code,
                      const std::string& message) {
  absl::Status reworded(code, message);
  status.ForEachPayload(
      [&](absl::string_view url, const absl::Cord& payload) { reworded.SetPayload(url, payload); });
  return reworded;
}

absl::Status CheckRange(std::string_view what, milliseconds value, milliseconds low,
                        milliseconds high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return InvalidArgument(std::string(what) + " of " + Ms(value) + " is not within " + Ms(low) +
                         " to " + Ms(high));
}

}  // namespace holdfast::core

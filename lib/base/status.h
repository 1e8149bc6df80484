// Makes, changes and passes on statuses.
#ifndef HOLDFAST_BASE_STATUS_H_
#define HOLDFAST_BASE_STATUS_H_

#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/text.h"
#include "base/time.h"

namespace holdfast::core {

// Return `status` with another code, and another message. Its payloads stay.
absl::Status Reworded(const absl::Status& status, absl::StatusCode code,
                      const std::string& message);
inline absl::Status WithCode(const absl::Status& status, absl::StatusCode code) {
  return Reworded(status, code, std::string(status.message()));
}

// Range checks of options. Each error names the option and its bounds.
absl::Status CheckRange(std::string_view what, milliseconds value, milliseconds low,
                        milliseconds high);

template <class Number>
absl::Status CheckNumber(std::string_view what, Number value, Number low, Number high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return InvalidArgument(std::string(what) + " of " + std::to_string(value) + " is not within " +
                         std::to_string(low) + " to " + std::to_string(high));
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_STATUS_H_

// Makes, changes and passes on statuses.
#ifndef HOLDFAST_BASE_STATUS_H_
#define HOLDFAST_BASE_STATUS_H_

#include <string>
#include <string_view>
#include <utility>

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"
#include "base/text.h"
#include "base/time.h"

// Returns its argument, an absl::Status, from the calling function unless it is OK.
#define RETURN_IF_ERROR(...)                                                                \
  do {                                                                                      \
    if (absl::Status error_status = (__VA_ARGS__); !error_status.ok()) return error_status; \
  } while (false)

// ASSIGN_OR_RETURN(const int port, ParsePort(text)) takes the value of an absl::StatusOr, or
// returns its error from the calling function.
#define ASSIGN_OR_RETURN(variable, ...) \
  HOLDFAST_ASSIGN(HOLDFAST_NUMBERED(status_or_, __LINE__), variable, __VA_ARGS__)
#define HOLDFAST_NUMBERED(name, line) HOLDFAST_PASTE(name, line)
#define HOLDFAST_PASTE(name, line) name##line
// NOLINTBEGIN(bugprone-macro-parentheses): the arguments are declarations.
#define HOLDFAST_ASSIGN(result, variable, ...) \
  auto result = (__VA_ARGS__);                 \
  if (!result.ok()) return result.status();    \
  variable = *std::move(result)
// NOLINTEND(bugprone-macro-parentheses)

namespace holdfast::core {

// This is RETURN_IF_ERROR for a function with a callback. Passes `status` to `done` unless it is
// OK, and returns whether it did.
template <class Done>
bool CompleteIfError(const absl::Status& status, Done& done) {
  if (status.ok()) return false;
  done(status);
  return true;
}

// Return `status` with another code, and another message. Its payloads stay.
absl::Status Reworded(const absl::Status& status, absl::StatusCode code,
                      const std::string& message);
inline absl::Status WithCode(const absl::Status& status, absl::StatusCode code) {
  return Reworded(status, code, std::string(status.message()));
}

// Use this instead of making a Cord of a temporary string. gcc and clang give that constructor
// different symbols, so clang could not link an Abseil that gcc has built.
inline void SetTextPayload(absl::Status& status, absl::string_view url, absl::string_view text) {
  status.SetPayload(url, absl::Cord(text));
}

// Range checks of options. Each error names the option and its bounds.
absl::Status CheckRange(std::string_view what, milliseconds value, milliseconds low,
                        milliseconds high);

template <class Number>
absl::Status CheckNumber(std::string_view what, Number value, Number low, Number high) {
  if (value >= low && value <= high) return absl::OkStatus();
  return InvalidArgument(std::string(what) + " of " + std::to_string(value) + " is not between " +
                         std::to_string(low) + " and " + std::to_string(high));
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_STATUS_H_

// The parts of Abseil that the public headers use. Not for direct use.
#ifndef HOLDFAST_DETAIL_ABSEIL_H_
#define HOLDFAST_DETAIL_ABSEIL_H_

// Abseil 20220623 includes <ciso646>, which has a #warning.
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wcpp"
#include "absl/base/thread_annotations.h"   // IWYU pragma: export
#include "absl/container/inlined_vector.h"  // IWYU pragma: export
#include "absl/functional/any_invocable.h"  // IWYU pragma: export
#include "absl/functional/function_ref.h"   // IWYU pragma: export
#include "absl/status/status.h"             // IWYU pragma: export
#include "absl/status/statusor.h"           // IWYU pragma: export
#pragma GCC diagnostic pop

#include "holdfast/detail/format.h"

#if defined(__cpp_lib_format) && !defined(HOLDFAST_NO_ABSEIL_FORMATTERS)

// Both are partial specializations, so that a full one of the program or of Abseil takes
// precedence.

// The type of Status::message(). Unless it is std::string_view, it would print as a list of
// letters.
template <std::same_as<absl::string_view> Text>
  requires(!std::same_as<Text, std::string_view>)
// NOLINTNEXTLINE(bugprone-std-namespace-modification)
struct std::formatter<Text, char> : std::formatter<std::string_view, char> {
  template <class Context>
  auto format(Text text, Context& context) const {
    return std::formatter<std::string_view, char>::format({text.data(), text.size()}, context);
  }
};

template <std::same_as<absl::Status> Status>
// NOLINTNEXTLINE(bugprone-std-namespace-modification)
struct std::formatter<Status, char> : std::formatter<std::string_view, char> {
  template <class Context>
  auto format(const Status& status, Context& context) const {
    const auto text = status.ToString(absl::StatusToStringMode::kWithNoExtraData);
    return std::formatter<std::string_view, char>::format(text, context);
  }
};

#endif

#endif  // HOLDFAST_DETAIL_ABSEIL_H_

// Attaches text to a status.
#ifndef HOLDFAST_BASE_PAYLOAD_H_
#define HOLDFAST_BASE_PAYLOAD_H_

#include "absl/status/status.h"
#include "absl/strings/cord.h"
#include "absl/strings/string_view.h"

namespace holdfast::core {

// Use this instead of making a Cord of a temporary string. gcc and clang give that constructor
// different symbols, so clang could not link an Abseil that gcc has built.
inline void SetTextPayload(absl::Status& status, absl::string_view url, absl::string_view text) {
  status.SetPayload(url, absl::Cord(text));
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_PAYLOAD_H_

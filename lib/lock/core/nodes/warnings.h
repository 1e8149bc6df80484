// The names by which users acknowledge warnings about servers (docs/operations.md, Warnings).
#ifndef HOLDFAST_LOCK_CORE_NODES_WARNINGS_H_
#define HOLDFAST_LOCK_CORE_NODES_WARNINGS_H_

#include <span>
#include <string>

#include "absl/status/status.h"

namespace holdfast::core {

enum class WarningKind {
  kEviction,
  kFailOver,
  kFewSentinels,
  kHiddenFailOver,
  kIoThreads,
  kKeyPrefix,
  kSeveralMasters,
  kSharedMaster
};

// Returns `text` with its name and the way to acknowledge it. Returns "" if `text` is empty, or if
// the name is among the `acknowledged` ones.
std::string NamedWarning(WarningKind kind, const std::string& text,
                         std::span<const std::string> acknowledged);

absl::Status CheckWarningNames(std::span<const std::string> names);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_WARNINGS_H_

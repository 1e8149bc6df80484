#include "lock/core/nodes/warnings.h"

#include <algorithm>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_join.h"
#include "base/checks.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// In the order of WarningKind. Users' files have these names, so they never change.
constexpr const char* kWarningNames[] = {"eviction",         "fail-over",    "few-sentinels",
                                         "hidden-fail-over", "io-threads",   "key-prefix",
                                         "several-masters",  "shared-master"};

}  // namespace

std::string NamedWarning(WarningKind kind, const std::string& text,
                         std::span<const std::string> acknowledged) {
  const char* const name = kWarningNames[static_cast<int>(kind)];
  if (text.empty() || std::ranges::count(acknowledged, name) > 0) return "";
  return absl::StrCat(text, " [to accept this, add ", name,
                      " to the acknowledged warnings: docs/operations.md, Warnings]");
}

absl::Status CheckWarningNames(std::span<const std::string> names) {
  for (const std::string& name : names) {
    if (std::ranges::count(kWarningNames, name) > 0) continue;
    return InvalidArgument(absl::StrCat("acknowledged warnings: \"", Printable(name, 40),
                                        "\" is no warning; the names are ",
                                        absl::StrJoin(kWarningNames, ", ")));
  }
  return absl::OkStatus();
}

}  // namespace holdfast::core

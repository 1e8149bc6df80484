// The key prefixes that a guard lists (docs/internals/locks.md, Key prefixes).
#ifndef HOLDFAST_LOCK_CORE_NODES_PREFIXES_H_
#define HOLDFAST_LOCK_CORE_NODES_PREFIXES_H_

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::core {

// Returns the word that stands for `prefix` in the list.
std::string PrefixEntry(std::string_view prefix);

// Returns the prefixes in the admit script's `list`, except `own`. Long ones are shortened.
std::vector<std::string> OtherPrefixes(std::string_view list, std::string_view own);

// Returns the sentence that says that clients with the `others` miss this client's locks.
std::string PrefixSplitText(std::string_view own, std::span<const std::string> others);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_PREFIXES_H_

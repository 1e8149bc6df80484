// Clients with different key prefixes do not exclude each other. So that they can warn about this,
// each node lists the prefixes in use (docs/internals/locks.md, Key prefixes).
#ifndef HOLDFAST_LOCK_CORE_ADMISSION_PREFIXES_H_
#define HOLDFAST_LOCK_CORE_ADMISSION_PREFIXES_H_

#include <span>
#include <string>
#include <string_view>
#include <vector>

namespace holdfast::core {

// Returns the entry for `prefix` in a node's list of the key prefixes in use: "=" and its bytes in
// hexadecimal. A long prefix is shortened first.
std::string PrefixEntry(std::string_view prefix);

// Decodes the `list` of entries that admit.lua returns, and leaves out the prefix `own`. Long
// prefixes appear in their shortened form.
std::vector<std::string> OtherPrefixes(std::string_view list, std::string_view own);

// Returns the warning that clients with the prefixes `others` do not see this client's locks.
std::string PrefixConflictText(std::string_view own, std::span<const std::string> others);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ADMISSION_PREFIXES_H_

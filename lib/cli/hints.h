// What a user can do about a node that does not vote.
#ifndef HOLDFAST_CLI_HINTS_H_
#define HOLDFAST_CLI_HINTS_H_

#include <string>
#include <string_view>

namespace holdfast::cli {

// Returns advice for a node with this reason. The result is empty if the reason already has advice,
// or if no remedy is known.
std::string HintFor(std::string_view reason);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_HINTS_H_

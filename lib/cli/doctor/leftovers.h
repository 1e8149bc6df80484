// The leftover keys that the restart check has found, as text and as JSON.
#ifndef HOLDFAST_CLI_DOCTOR_LEFTOVERS_H_
#define HOLDFAST_CLI_DOCTOR_LEFTOVERS_H_

#include <string>
#include <vector>

#include "holdfast/admin.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Describes the first few, and how to remove those that are certain. Each line begins with a line
// end.
std::string LeftoversText(std::vector<RestartCheck::Leftover> leftovers);

nlohmann::ordered_json LeftoversAsJson(const std::vector<RestartCheck::Leftover>& leftovers);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_DOCTOR_LEFTOVERS_H_

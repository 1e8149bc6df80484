// Shows the readers or permits that hold a lock together.
#ifndef HOLDFAST_CLI_HOLDERS_H_
#define HOLDFAST_CLI_HOLDERS_H_

#include <string>

#include "holdfast/verdict.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns the first few owners: "alice, bob and 3 more".
std::string OwnersText(const LockVerdict& lock);

// Returns a line for each holder. Empty if there is none.
std::string HoldersTable(const LockVerdict& lock, const std::string& indent);

// Adds `mode`, `holders`, `max_holders` and `leases`.
void AddHoldersToJson(const LockVerdict& lock, nlohmann::ordered_json& json);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_HOLDERS_H_

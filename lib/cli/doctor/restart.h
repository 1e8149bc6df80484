// The part of `holdfast doctor` that says whether one more server may be restarted.
#ifndef HOLDFAST_CLI_DOCTOR_RESTART_H_
#define HOLDFAST_CLI_DOCTOR_RESTART_H_

#include <chrono>
#include <string>

#include "cli/common/app.h"
#include "holdfast/admin.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// Returns the answer, its reason, what to wait for and any warnings, without a final newline.
// `with_nodes` adds the nodes that do not vote.
std::string RestartText(const RestartCheck& check, bool with_nodes = true);

nlohmann::ordered_json RestartAsJson(const RestartCheck& check);

// `doctor --can-restart`: checks until a restart is safe or `wait` is over. Before it reports
// safety, it copies the records of jobs to all nodes. Returns the exit code.
CommandResult AwaitRestart(const CommonOptions& common, std::chrono::milliseconds wait);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_DOCTOR_RESTART_H_

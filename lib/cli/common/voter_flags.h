// The flags that name the voters: --nodes, --cluster and --sentinel.
#ifndef HOLDFAST_CLI_COMMON_VOTER_FLAGS_H_
#define HOLDFAST_CLI_COMMON_VOTER_FLAGS_H_

#include "absl/status/status.h"
#include "cli/common/app.h"
#include "holdfast/options.h"

namespace holdfast::cli {

bool FlagsNameVoters(const CommonOptions& options);

// Replaces all configured voters by those of the flags, if there are any. Then applies --seats and
// --groups. Errors name the flag or the variable.
absl::Status TakeVoterFlags(const CommonOptions& options, ClientOptions& made);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_VOTER_FLAGS_H_

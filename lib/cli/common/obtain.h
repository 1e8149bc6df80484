// Takes a lock, and waits for it until a signal arrives.
#ifndef HOLDFAST_CLI_COMMON_OBTAIN_H_
#define HOLDFAST_CLI_COMMON_OBTAIN_H_

#include <functional>

#include "absl/status/statusor.h"
#include "base/remedies.h"
#include "cli/common/context.h"
#include "holdfast/lock.h"
#include "holdfast/names.h"
#include "holdfast/options.h"

namespace holdfast::cli {

struct Obtained {
  absl::StatusOr<Lock> lock;
  int signal = 0;  // The signal that ended the wait; then there is no lock.
};

// Selects the reasons for a wait that AcquireInteractive() prints.
// kUnusual omits a wait of a few seconds for another holder, or of any length if the job has
// recoveries. kStandby is kAll for a command without -w.
enum class Verbosity { kNothing, kUnusual, kAll, kStandby };

// After a second of waiting, prints on stderr who holds the lock, or which nodes are missing.
// SIGINT, SIGTERM and SIGHUP cancel the wait.
Obtained AcquireInteractive(CommandContext& context, const Names& names,
                            const AcquireOptions& options, Verbosity verbosity);

// As AcquireInteractive(), for the lock with this release token. See Client::TakeOver.
Obtained TakeOverInteractive(CommandContext& context, const Names& names, const std::string& token,
                             const AcquireOptions& options, Verbosity verbosity);

// Calls `try_once`. Without -w, repeats that until the quarantine after a restart with data is
// over. The first client begins that quarantine, so a lone `run -n` would always fail (F10).
Obtained TryAcrossRestart(CommandContext& context, const Names& names, const WaitOptions& options,
                          const std::function<Obtained()>& try_once);

// Ends a lock under which no work was started, and returns the error for its call.
absl::Status GiveBack(CommandContext& context, Lock& lock);

// Whether a call for a job with recoveries has found this very run in progress elsewhere.
bool IsUnfinishedRun(const absl::Status& status);

// Prints the failure and returns its exit code.
int ReportNotObtained(const Obtained& obtained, const Names& names, const WaitOptions& options,
                      bool json);

// Returns the summary, a line for each node that does not vote, and the remedies.
std::string MissingText(const Inspection& inspection);

// Refuses a --ttl that is probably meant as the length of the job, with these `remedies`. If the
// default TTL is too long as well, the client says what is allowed.
absl::Status CheckTtl(std::chrono::milliseconds ttl, std::chrono::milliseconds max_ttl,
                      const core::Remedies& remedies);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_OBTAIN_H_

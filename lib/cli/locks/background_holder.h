// For `acquire --keep`: a child process that acquires a lock, and holds it for as long as another
// process lives. It must be the acquirer, because a lock that is attached by its token is not
// repaired.
#ifndef HOLDFAST_CLI_LOCKS_BACKGROUND_HOLDER_H_
#define HOLDFAST_CLI_LOCKS_BACKGROUND_HOLDER_H_

#include <sys/types.h>

#include <functional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/locks/kept_script.h"
#include "holdfast/lock.h"
#include "net/system.h"

namespace holdfast::cli {

class BackgroundHolder {
 public:
  // Forks, and calls `acquire` in the child, which then ends as that function says. The parent
  // forwards signals to the child, and returns when the child has called Hold() or has ended.
  // Must be called before this process has a second thread.
  static ExitStatus Fork(pid_t process, bool json,
                         const std::function<ExitStatus(BackgroundHolder&)>& acquire);

  // Prepares for DismissBackgroundHolder(), and notes which processes have started before the
  // grant. Must be called before anybody else has the token.
  void OnGranted(std::string_view token);

  // Lets the parent exit with 0, and returns when the process has ended, the holder is dismissed,
  // or the lock is lost. In the last case the process gets SIGTERM, and so do those of its
  // descendants that have started since the grant.
  void Hold(CommandContext& context, Lock& lock);

 private:
  explicit BackgroundHolder(pid_t process) : script_(process) {}
  ExitStatus AwaitChild(pid_t child, int signals) const;
  void LeaveParent();
  void Report(const std::string& message) const;

  KeptScript script_;
  net::UniqueFd pipe_;  // The child writes a byte when it keeps the lock.
  net::UniqueFd calls_;
  net::UniqueFd log_;           // The parent's stderr, if that is a file or a terminal.
  std::vector<int> inherited_;  // The files that the program was started with.
};

// Ends the background holder of this lock, if this machine has one, and leaves the lock as it is.
// Must be called before the lock is released, which the holder would take for a loss.
void DismissBackgroundHolder(std::string_view token);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_BACKGROUND_HOLDER_H_

// The process for which `acquire --keep` holds a lock, and the commands that it starts under it.
#ifndef HOLDFAST_CLI_LOCKS_KEPT_SCRIPT_H_
#define HOLDFAST_CLI_LOCKS_KEPT_SCRIPT_H_

#include <sys/types.h>

#include <compare>
#include <cstdint>
#include <set>
#include <vector>

#include "net/system.h"

namespace holdfast::cli {

class KeptScript {
 public:
  explicit KeptScript(pid_t pid);

  pid_t pid() const { return pid_; }
  // Becomes readable when the script has exited.
  int pidfd() const { return pidfd_.get(); }
  // Returns false, and sets errno, if the script is gone or may not be signalled.
  bool IsReachable() const;

  // Notes the descendants that exist now, such as a `tee` for the script's log. They have not
  // started under the lock, so Terminate() spares them.
  void SpareCurrentDescendants();

  // Sends SIGTERM to the script and to its other descendants.
  void Terminate() const;

 private:
  // The kernel reuses process IDs, so only the start time makes one unique.
  struct Identity {
    pid_t pid = 0;
    std::uint64_t started = 0;

    auto operator<=>(const Identity& other) const = default;
  };

  // Returns the descendants that are not spared, each before its children.
  std::vector<Identity> NewDescendants() const;
  static void TerminateIfAlive(const Identity& process);

  pid_t pid_;
  net::UniqueFd pidfd_;
  std::set<Identity> spared_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_KEPT_SCRIPT_H_

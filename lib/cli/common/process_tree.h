// Reads what /proc says about other processes. All numbers of processes are those of /proc, which
// may belong to an outer PID namespace.
#ifndef HOLDFAST_CLI_COMMON_PROCESS_TREE_H_
#define HOLDFAST_CLI_COMMON_PROCESS_TREE_H_

#include <sys/types.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace holdfast::cli {

// Returns this process as /proc shows it, or 0 without /proc.
pid_t SelfInProc();

// Returns an empty text if the process has exited.
std::string ReadProcFile(const std::string& path);

// Returns the numbers in a folder such as /proc/12/task or /proc/12/fd.
std::vector<int> NumbersIn(const std::string& folder);

struct ProcessStat {
  std::string program;  // Empty if the process has exited, or /proc hides it.
  char state = 0;
  pid_t parent = 0;
  pid_t group = 0;
  std::uint64_t started = 0;  // In clock ticks since the boot.
};

ProcessStat ReadStat(pid_t pid);

// Finds children by the kernel's lists. Without CONFIG_PROC_CHILDREN it has to read the parent of
// every process of the host.
class ProcessTree {
 public:
  ProcessTree();

  // Returns the children, the oldest first. Ask only once for each parent.
  std::vector<pid_t> ChildrenOf(pid_t parent);

 private:
  std::optional<std::map<pid_t, std::vector<pid_t>>> scanned_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_PROCESS_TREE_H_

#include "cli/locks/kept_script.h"

#include <signal.h>
#include <unistd.h>

#include "cli/common/process.h"
#include "cli/common/process_tree.h"

namespace holdfast::cli {

KeptScript::KeptScript(pid_t pid) : pid_(pid), pidfd_(PidfdOpen(pid)) {}

bool KeptScript::IsReachable() const { return pidfd_ && PidfdSignal(pidfd_.get(), 0); }

void KeptScript::SpareCurrentDescendants() {
  const std::vector<Identity> current = NewDescendants();
  spared_.insert_range(current);
}

void KeptScript::Terminate() const {
  // The list comes first, because the script's children get another parent when it exits.
  const std::vector<Identity> descendants = NewDescendants();
  // The script is signalled before its command, so that it does not go on to the next one. If it
  // is gone, the list may belong to another process that has its ID by now.
  if (!PidfdSignal(pidfd_.get(), SIGTERM)) return;
  for (const Identity& process : descendants) TerminateIfAlive(process);
}

std::vector<KeptScript::Identity> KeptScript::NewDescendants() const {
  // In the /proc of an outer PID namespace, the script's ID stands for another process.
  if (SelfInProc() != getpid()) return {};
  ProcessTree tree;
  std::vector<Identity> found;
  std::vector<pid_t> parents = {pid_};
  while (!parents.empty()) {
    const pid_t parent = parents.back();
    parents.pop_back();
    for (const pid_t child : tree.ChildrenOf(parent)) {
      const ProcessStat stat = ReadStat(child);
      if (stat.parent != parent) continue;  // It has exited since.
      const Identity process = {child, stat.started};
      if (!spared_.contains(process)) found.push_back(process);
      // Another holdfast passes the signal on, and many programs take a second one as a request to
      // skip their cleanup.
      if (stat.program != "holdfast") parents.push_back(child);
    }
  }
  return found;
}

void KeptScript::TerminateIfAlive(const Identity& process) {
  const net::UniqueFd pidfd(PidfdOpen(process.pid));
  if (!pidfd || ReadStat(process.pid).started != process.started) return;
  PidfdSignal(pidfd.get(), SIGTERM);
  PidfdSignal(pidfd.get(), SIGCONT);  // A suspended process handles no signal.
}

}  // namespace holdfast::cli

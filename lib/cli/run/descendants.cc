#include "cli/run/descendants.h"

#include <fcntl.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "cli/common/process.h"
#include "cli/common/process_tree.h"
#include "cli/common/report.h"
#include "net/passwords.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

constexpr std::size_t kNamedAtMost = 3;

bool HasChildren() {
  siginfo_t child{};
  return waitid(P_ALL, 0, &child, WEXITED | WNOHANG | WNOWAIT | __WALL) == 0;
}

// Removes the password commands of this process, and the agents that they have left behind.
void DropPasswordCommands(std::vector<pid_t>& children) {
  const std::string mark = net::PasswordCommandMark();
  if (mark.empty()) return;
  std::erase_if(children, [entry = '\0' + mark + '\0'](pid_t pid) {
    const std::string environment = '\0' + ReadProcFile(absl::StrCat("/proc/", pid, "/environ"));
    return environment.contains(entry);
  });
}

}  // namespace

Descendants::Descendants() : self_(SelfInProc()) {
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  foreign_proc_ = self_ != 0 && self_ != getpid();
  if (HasChildren()) left_out_ = ProcessTree().ChildrenOf(self_);
  DropPasswordCommands(left_out_);  // They end soon, and other processes may get their pids.
}

bool Descendants::Remain() const {
  if (!left_out_.empty()) return !List().empty();
  if (net::PasswordCommandMark().empty()) return HasChildren();
  std::vector<pid_t> children = ProcessTree().ChildrenOf(self_);
  if (children.empty()) return HasChildren();  // /proc may be missing.
  DropPasswordCommands(children);
  return !children.empty();
}

// Visits parents first, so that a process that forks in a loop is killed before its children.
void Descendants::ForEach(absl::FunctionRef<void(pid_t)> visit) const {
  ProcessTree tree;
  std::vector<pid_t> pending = tree.ChildrenOf(self_);
  for (const pid_t pid : left_out_) std::erase(pending, pid);
  DropPasswordCommands(pending);
  while (!pending.empty()) {
    const pid_t pid = pending.back();
    pending.pop_back();
    visit(pid);
    for (const pid_t child : tree.ChildrenOf(pid)) pending.push_back(child);
  }
}

// Returns 0, ESRCH if the process is gone, or another error if the signal is not permitted.
int Descendants::Send(pid_t pid, int signal) const {
  if (!foreign_proc_) return kill(pid, signal) == 0 ? 0 : errno;
  // kill() would take the number for another process. A folder of /proc serves as a pidfd.
  const net::UniqueFd process(open(absl::StrCat("/proc/", pid).c_str(), O_RDONLY | O_CLOEXEC));
  if (!process) return ESRCH;
  return PidfdSignal(process.get(), signal) ? 0 : errno;
}

std::vector<Descendant> Descendants::List() const {
  std::vector<Descendant> found;
  std::set<pid_t> supervisors;
  ForEach([&](pid_t pid) {
    ProcessStat stat = ReadStat(pid);
    const int error = Send(pid, 0);
    const bool zombie = stat.state == 'Z' || stat.state == 'X' || error == ESRCH;
    const bool supervised = supervisors.contains(stat.parent);
    if (supervised || stat.program == "holdfast") supervisors.insert(pid);
    found.push_back(
        {pid, stat.group, std::move(stat.program), zombie, !zombie && error != 0, supervised});
  });
  return found;
}

void Descendants::Terminate(int signal, pid_t group) const {
  // The list comes first: the signal changes the tree, and is not for what a handler starts.
  const std::vector<Descendant> all = List();
  const bool by_group = group != 0 && !foreign_proc_;
  for (const int each : {signal, SIGCONT}) {
    if (by_group) kill(-group, each);
    for (const Descendant& process : all) {
      if (process.supervised) continue;
      if (!by_group || process.group != group) Send(process.pid, each);
    }
  }
}

void Descendants::Kill(pid_t group) const {
  if (group != 0) kill(-group, SIGKILL);
  ForEach([this](pid_t pid) { Send(pid, SIGKILL); });
}

std::string ProcessesText(const std::vector<Descendant>& processes) {
  std::string text = processes.size() == 1 ? "process " : "processes ";
  const std::size_t named = std::min(processes.size(), kNamedAtMost);
  for (std::size_t i = 0; i < named; ++i) {
    const Descendant& process = processes[i];
    absl::StrAppend(&text, i == 0 ? "" : ", ", process.pid);
    if (!process.program.empty()) absl::StrAppend(&text, " (", Printable(process.program), ")");
  }
  if (named < processes.size()) absl::StrAppend(&text, " and ", processes.size() - named, " more");
  return text;
}

std::string RefusalText(std::vector<Descendant> processes) {
  std::erase_if(processes, [](const Descendant& process) { return !process.out_of_reach; });
  return processes.empty() ? "" : "no right to signal " + ProcessesText(processes);
}

Orphans::Orphans(asio::io_context& io) : ended_(io, SIGCHLD) {
  Reap();  // Some may have ended before the signal was caught.
  Wait();
}

void Orphans::Wait() {
  ended_.async_wait(
      [this, alive = std::weak_ptr<const bool>(alive_)](const asio::error_code& error, int) {
        if (error || alive.expired()) return;
        Reap();
        Wait();
      });
}

void Orphans::Reap() {
  while (waitpid(-1, nullptr, WNOHANG) > 0) {
  }
}

}  // namespace holdfast::cli

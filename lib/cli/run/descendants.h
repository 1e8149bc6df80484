// Finds and signals all processes below this one, whatever their process group or session.
#ifndef HOLDFAST_CLI_RUN_DESCENDANTS_H_
#define HOLDFAST_CLI_RUN_DESCENDANTS_H_

#include <sys/types.h>

#include <memory>
#include <string>
#include <vector>

#include "absl/functional/function_ref.h"
#include "asio/io_context.hpp"
#include "asio/signal_set.hpp"

namespace holdfast::cli {

struct Descendant {
  pid_t pid = 0;  // As /proc shows it.
  pid_t group = 0;
  std::string program;        // Empty if /proc hides the process.
  bool zombie = false;        // Its main thread has exited. Other threads may still run.
  bool out_of_reach = false;  // It runs, and may not be signalled, such as a command of sudo.
  bool supervised = false;    // It is below another holdfast, which passes signals on by itself.
};

class Descendants {
 public:
  // Makes this process a child subreaper: it adopts orphans, so that no descendant can leave the
  // tree. Children that exist already, such as the `tee` of a shell's redirection, are left out.
  // So are the password commands of this process.
  Descendants();

  // Returns whether there are descendants. The caller must reap its children first. The answer is
  // exact, while List() may miss a process that is forked or adopted during the call.
  bool Remain() const;

  std::vector<Descendant> List() const;

  // Sends `signal` once to each descendant that is not `supervised`, and then SIGCONT, because a
  // stopped process handles no signal. `group` is a process group of descendants, or 0; the kernel
  // signals it atomically.
  void Terminate(int signal, pid_t group) const;

  // Sends SIGKILL. The caller must repeat this while descendants Remain().
  void Kill(pid_t group) const;

 private:
  void ForEach(absl::FunctionRef<void(pid_t)> visit) const;
  int Send(pid_t pid, int signal) const;

  pid_t self_ = 0;             // This process as /proc shows it; 0 without /proc.
  bool foreign_proc_ = false;  // /proc is that of an outer PID namespace.
  std::vector<pid_t> left_out_;
};

// Returns "process 12 (sh)" or "processes 12 (sh), 13 (dd), 14 (dd) and 2 more".
std::string ProcessesText(const std::vector<Descendant>& processes);

// Returns "no right to signal process 12 (sudo)"; empty if no process is out of reach.
std::string RefusalText(std::vector<Descendant> processes);

// Reaps the children of the wrapper. It adopts orphans as process 1 of a container, and as a child
// subreaper.

// Reaps all children that end, for as long as it lives.
class Orphans {
 public:
  explicit Orphans(asio::io_context& io);

  // Reaps those that have ended by now.
  static void Reap();

 private:
  void Wait();

  asio::signal_set ended_;
  // Expires with this object, for a handler that is already queued then.
  std::shared_ptr<const bool> alive_ = std::make_shared<const bool>(true);
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_DESCENDANTS_H_

// Starts the command of `run`, and gives it the foreground of the terminal.
#ifndef HOLDFAST_CLI_RUN_CHILD_H_
#define HOLDFAST_CLI_RUN_CHILD_H_

#include <signal.h>
#include <sys/types.h>

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "net/system.h"

namespace holdfast::cli {

struct Identity {
  uid_t user = 0;
  gid_t group = 0;
  std::vector<gid_t> groups = {};
};

struct ChildPlan {
  // Returns the value that the command gets.
  std::optional<std::string> Variable(const std::string& name) const;

  std::vector<std::string> command = {};  // The program and its arguments.
  // Added to the program's own, of which another user gets only PATH, TZ and the locale.
  std::vector<std::pair<std::string, std::string>> environment = {};
  std::vector<std::string> unset = {};    // The command does not inherit these variables.
  std::vector<int> default_signals = {};  // Signals that the child must reset to their defaults.
  // Each of the rest is inherited if it is not set.
  std::optional<Identity> identity = {};
  std::string dir = {};
  std::string input = {};
  int out = -1;
  int err = -1;
};

// While it lives, this thread accesses files as the plan's user. Root is no substitute, because on
// NFS it cannot enter a private home directory. access() ignores this, unlike stat() and open().
class FileAccessAsUser {
 public:
  explicit FileAccessAsUser(const ChildPlan& plan);
  FileAccessAsUser(const FileAccessAsUser&) = delete;
  FileAccessAsUser& operator=(const FileAccessAsUser&) = delete;
  ~FileAccessAsUser();

 private:
  std::optional<Identity> own_;  // Empty if the command runs as the user of this process.
};

// Returns an error if the program or its interpreter is certainly missing. Looks where execvp()
// does, as the plan's user.
absl::Status CheckProgram(const ChildPlan& plan, const std::string& program);

// Returns the first word of a command for messages and for the servers. By mistake, that word may
// be a whole line or an assignment, whose rest may be a secret and is left out.
std::string WithoutArguments(const std::string& program);

// `cause` replaces the text of the errno.
absl::Status CannotExecute(const std::string& program, int error, std::string cause = "");
absl::Status CannotEnter(const std::string& dir, int error);

// The wrapper prepares the child, the watchdog forks it, and the wrapper lets it execute.
class Child {
 public:
  static absl::StatusOr<Child> Prepare(const ChildPlan& plan);

  // Forks the child into its own process group, and returns as fork() does in the parent. All
  // signals must be blocked. The kernel kills the child if the caller dies.
  pid_t Fork();

  // Lets the child execute the command. An error has the exit code kExitNotFound or
  // kExitCannotExecute, and the child then exits.
  absl::Status Execute();

 private:
  enum class Step { kStreams, kUser, kDirectory, kExec };
  struct StartError {
    Step step = Step::kExec;
    int error = 0;
  };

  Child(const ChildPlan& plan, int wrappers_end, int childs_end);
  [[noreturn]] void BecomeCommand(pid_t parent);
  Step SetUpAndExecute(pid_t parent);

  ChildPlan plan_;
  std::vector<std::string> environment_;
  net::UniqueFd input_;
  sigset_t mask_{};  // The signal mask of the command.
  // The wrapper writes a byte to start the command. The child writes a StartError if that fails.
  net::UniqueFd wrappers_end_, childs_end_;
};

// The foreground of the terminal, which the command needs to read input and to be interrupted.
class Terminal {
 public:
  Terminal();

  // Returns whether the program's process group is in the foreground.
  bool IsOurs() const;

  // Returns whether the group is in the foreground and has no other program. In a pipeline or a
  // script, the other programs would lose the terminal, too.
  bool IsOursAlone() const;

  void GiveTo(pid_t group);
  void TakeBackFrom(pid_t group);
  bool was_lent() const { return lent_; }

 private:
  pid_t Foreground() const;

  net::UniqueFd tty_;  // Empty without a controlling terminal.
  bool lent_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_RUN_CHILD_H_

// The foreground of the terminal, which the command needs to read input and to be interrupted.
#ifndef HOLDFAST_CLI_RUN_TERMINAL_H_
#define HOLDFAST_CLI_RUN_TERMINAL_H_

#include <sys/types.h>

#include "net/system.h"

namespace holdfast::cli {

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

#endif  // HOLDFAST_CLI_RUN_TERMINAL_H_

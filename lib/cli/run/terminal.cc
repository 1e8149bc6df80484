#include "cli/run/terminal.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <cerrno>

#include "cli/signals.h"

namespace holdfast::cli {
namespace {

// In the background, tcsetpgrp() would stop the program by SIGTTOU.
void SetForeground(int tty, pid_t group) {
  const SignalHold hold({SIGTTOU});
  tcsetpgrp(tty, group);
}

}  // namespace

Terminal::Terminal() : tty_(open("/dev/tty", O_RDWR | O_CLOEXEC | O_NOCTTY)) {}

pid_t Terminal::Foreground() const { return tty_ ? tcgetpgrp(tty_.get()) : -1; }

bool Terminal::IsOurs() const { return Foreground() == getpgrp(); }

bool Terminal::IsOursAlone() const {
  return IsOurs() && getpgrp() == getpid() && isatty(STDIN_FILENO) != 0 &&
         isatty(STDOUT_FILENO) != 0;
}

void Terminal::GiveTo(pid_t group) {
  lent_ = true;
  SetForeground(tty_.get(), group);
}

void Terminal::TakeBackFrom(pid_t group) {
  // A shell with job control may have given the terminal to a job that was killed since.
  const pid_t foreground = Foreground();
  const bool abandoned = lent_ && foreground > 0 && kill(-foreground, 0) != 0 && errno == ESRCH;
  if (foreground == group || abandoned) SetForeground(tty_.get(), getpgrp());
}

}  // namespace holdfast::cli

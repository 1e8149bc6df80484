#include "cli/run/orphans.h"

#include <signal.h>
#include <sys/wait.h>

#include <memory>

#include "asio/error_code.hpp"

namespace holdfast::cli {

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

#include "cli/common/signals.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <vector>

#include "asio/error_code.hpp"
#include "cli/common/exit_codes.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

bool IsIgnored(int signal) {
  struct sigaction current{};
  sigaction(signal, nullptr, &current);
  return current.sa_handler == SIG_IGN;
}

// Images with Apache have the stop signal SIGWINCH, which otherwise means that a window was
// resized. `docker run` forwards that even to a container without a terminal. Kubernetes does not.
bool IsSigwinchAStopSignal() {
  if (getpid() != 1 || std::getenv("KUBERNETES_SERVICE_HOST") == nullptr) return false;
  const net::UniqueFd terminal(open("/dev/tty", O_RDONLY | O_CLOEXEC | O_NOCTTY | O_NONBLOCK));
  return !terminal;
}

void ExitAsIfEndedBy(int signal) { _exit(kExitSignal + (signal == SIGWINCH ? SIGTERM : signal)); }

}  // namespace

void ExitOnStopSignalsAsProcess1() {
  if (getpid() != 1) return;
  std::vector<int> signals = {SIGINT, SIGQUIT, SIGTERM};
  if (IsSigwinchAStopSignal()) signals.push_back(SIGWINCH);
  for (const int each : signals) {
    if (!IsIgnored(each)) signal(each, ExitAsIfEndedBy);
  }
}

void Signals::Catch(const std::vector<int>& signals) {
  for (const int signal : signals) Add(signal);
  stops_on_sigwinch_ = IsCaught(SIGTERM) && IsSigwinchAStopSignal();
  if (stops_on_sigwinch_) Add(SIGWINCH);
  if (!waiting_) Wait();
}

void Signals::Add(int signal) {
  // SIGCHLD is needed even if the parent ignores it.
  if (IsCaught(signal) || (IsIgnored(signal) && signal != SIGCHLD)) return;
  asio::error_code error;
  set_.add(signal, error);
  if (!error) caught_.push_back(signal);
}

void Signals::Restore(const std::vector<int>& signals) {
  for (const int signal : signals) {
    if (std::erase(caught_, signal) > 0) set_.remove(signal);
  }
}

bool Signals::IsCaught(int signal) const { return std::ranges::contains(caught_, signal); }

// `stopped_` ends a handler that is already queued, and so cannot be cancelled.
void Signals::Stop() {
  stopped_ = true;
  set_.cancel();
}

void Signals::Wait() {
  waiting_ = true;
  set_.async_wait([this](const asio::error_code& error, int signal) {
    if (error || stopped_) return;
    if (signal == SIGWINCH && stops_on_sigwinch_) signal = SIGTERM;
    if (handler_ && IsCaught(signal)) handler_(signal);
    Wait();
  });
}

}  // namespace holdfast::cli

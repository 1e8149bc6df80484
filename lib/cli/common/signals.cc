#include "cli/common/signals.h"

#include <signal.h>

#include <algorithm>
#include <vector>

#include "asio/error_code.hpp"

namespace holdfast::cli {
namespace {

bool IsIgnored(int signal) {
  struct sigaction current {};
  sigaction(signal, nullptr, &current);
  return current.sa_handler == SIG_IGN;
}

}  // namespace

void Signals::Catch(const std::vector<int>& signals) {
  for (const int signal : signals) {
    // SIGCHLD is needed even if the parent ignores it.
    if (IsCaught(signal) || (IsIgnored(signal) && signal != SIGCHLD)) continue;
    asio::error_code error;
    set_.add(signal, error);
    if (!error) caught_.push_back(signal);
  }
  if (!waiting_) Wait();
}

void Signals::Restore(const std::vector<int>& signals) {
  for (const int signal : signals) {
    if (std::erase(caught_, signal) > 0) set_.remove(signal);
  }
}

bool Signals::IsCaught(int signal) const {
  return std::find(caught_.begin(), caught_.end(), signal) != caught_.end();
}

// `stopped_` ends a handler that is already queued, and so cannot be cancelled.
void Signals::Stop() {
  stopped_ = true;
  set_.cancel();
}

void Signals::Wait() {
  waiting_ = true;
  set_.async_wait([this](const asio::error_code& error, int signal) {
    if (error || stopped_) return;
    if (handler_ && IsCaught(signal)) handler_(signal);
    Wait();
  });
}

}  // namespace holdfast::cli

// Signals as events of an io_context, and signals that are held back.
#ifndef HOLDFAST_CLI_COMMON_SIGNALS_H_
#define HOLDFAST_CLI_COMMON_SIGNALS_H_

#include <signal.h>

#include <functional>
#include <initializer_list>
#include <utility>
#include <vector>

#include "asio/io_context.hpp"
#include "asio/signal_set.hpp"

namespace holdfast::cli {

// Returns whether the signal asks the program to exit while no command is running.
inline bool IsExitSignal(int signal) {
  return signal == SIGTERM || signal == SIGINT || signal == SIGHUP || signal == SIGQUIT;
}

// The kernel drops the signals that process 1 of a container does not catch. This makes the stop
// signals end it, as they end any other process, until Signals catches them.
void ExitOnStopSignalsAsProcess1();

// Catches signals for as long as it lives. Signals that the program's parent ignores stay ignored,
// as under nohup. Where SIGWINCH can only be a container's stop signal, it arrives as SIGTERM.
class Signals {
 public:
  explicit Signals(asio::io_context& io) : set_(io) {}

  void Catch(const std::vector<int>& signals);

  // Stops catching these signals, and drops those that have not been handled yet.
  void Restore(const std::vector<int>& signals);

  // Replaces the handler. Without a handler, signals are dropped.
  void OnSignal(std::function<void(int)> handler) { handler_ = std::move(handler); }

  // Returns the caught signals, which a child process must reset to their defaults.
  const std::vector<int>& caught() const { return caught_; }

  // Ends the wait for signals, so that the io_context can run out of work.
  void Stop();

 private:
  void Add(int signal);
  bool IsCaught(int signal) const;
  void Wait();

  asio::signal_set set_;
  std::function<void(int)> handler_;
  std::vector<int> caught_;
  bool stops_on_sigwinch_ = false;
  bool waiting_ = false;
  bool stopped_ = false;
};

// Blocks signals for the calling thread for as long as it lives. Signals that arrive meanwhile are
// delivered afterwards.
class SignalHold {
 public:
  explicit SignalHold(std::initializer_list<int> signals) {
    sigemptyset(&held_);
    for (const int signal : signals) sigaddset(&held_, signal);
    pthread_sigmask(SIG_BLOCK, &held_, &before_);
  }
  SignalHold(const SignalHold&) = delete;
  SignalHold& operator=(const SignalHold&) = delete;
  ~SignalHold() { pthread_sigmask(SIG_SETMASK, &before_, nullptr); }

  // Returns whether one of the signals has arrived.
  bool pending() const {
    sigset_t waiting, ours;
    sigpending(&waiting);
    sigandset(&ours, &waiting, &held_);
    return sigisemptyset(&ours) == 0;
  }

 private:
  sigset_t held_;
  sigset_t before_;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_COMMON_SIGNALS_H_

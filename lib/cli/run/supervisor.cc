#include "cli/run/supervisor.h"

#include <signal.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "absl/strings/str_cat.h"
#include "asio/error_code.hpp"
#include "asio/post.hpp"
#include "asio/steady_timer.hpp"
#include "base/status.h"
#include "base/time.h"
#include "cli/common/context.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "cli/run/child.h"
#include "cli/run/descendants.h"
#include "cli/run/loss.h"
#include "cli/run/watchdog.h"
#include "holdfast/lock.h"
#include "net/clock.h"
#include "net/stderr_log.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::milliseconds kLongestBeat{500};

// A process that still lives so long after SIGKILL is reported. It may wait for a disk.
constexpr std::chrono::seconds kTimeToDie{1};

// Processes that end this soon after the command's first one are not worth a message.
constexpr std::chrono::seconds kQuietWaitForRest{1};

}  // namespace

Supervisor::Supervisor(CommandContext& context, Lock& lock, const LossPolicy& policy,
                       LossReport& report)
    : context_(context),
      policy_(policy),
      report_(report),
      lock_(lock),
      watchdog_events_(context.io()),
      beat_(context.io()),
      last_beat_(net::Now()) {}

RunResult Supervisor::Run(const ChildPlan& plan, const RunLimits& limits) {
  leftovers_ = limits.leftovers;
  signal_command_only_ = limits.signal_command_only;
  is_recoverable_ = limits.is_recoverable;
  context_.signals().OnSignal(
      [self = shared_from_this()](int signal) { self->OnSignal(signal, false); });
  context_.signals().Catch({SIGCHLD, SIGTSTP, SIGCONT});
  const absl::Status started = Start(plan, limits);
  if (started.ok()) context_.RunUntil([this] { return ended_; });
  RunResult result = Finish();
  context_.signals().OnSignal(nullptr);
  context_.signals().Restore({SIGCHLD, SIGTSTP, SIGCONT});
  if (!started.ok()) return {started, ExitCodeOf(started)};
  return result;
}

absl::Status Supervisor::Start(const ChildPlan& plan, const RunLimits& limits) {
  if (!HasProc()) PrintStderr("warning: mount /proc, or a lost lock stops only the process group");
  // Our lines precede the output of the command. The lock is not extended meanwhile.
  net::FlushStderrLog(policy_.ttl / 20);
  ASSIGN_OR_RETURN(auto child, Child::Prepare(plan));
  RecordValidity();
  deadlines_ = LeaseDeadlines();
  ASSIGN_OR_RETURN(auto watchdog, Watchdog::Start(child, deadlines_));
  watchdog_.emplace(std::move(watchdog));
  watchdog_events_.assign(watchdog_->fd());
  if (terminal_.IsOursAlone()) terminal_.GiveTo(watchdog_->group());
  RETURN_IF_ERROR(child.Execute());
  if (limits.timeout.count() > 0) {
    own_deadlines_ = {net::Now() + limits.timeout, net::Now() + limits.timeout + policy_.grace};
    Watch(deadlines_);
  }
  if (limits.on_started) limits.on_started();
  context_.events().OnExtension([this](const absl::Status& status) { OnExtension(status); });
  ListenToWatchdog();
  ListenToLoss();
  Tick();
  return absl::OkStatus();
}

void Supervisor::ListenToWatchdog() {
  watchdog_events_.async_wait(asio::posix::stream_descriptor::wait_read,
                              [self = shared_from_this()](const asio::error_code& error) {
                                if (error || self->ended_) return;
                                self->ReadWatchdog();
                                if (self->watchdog_->gone()) return self->OnWatchdogGone();
                                self->ListenToWatchdog();
                              });
}

void Supervisor::ListenToLoss() {
  // Posted, because the callback may run inside a call on the lock.
  on_lost_.emplace(lock_.lost(), [this] {
    asio::post(context_.io(), [self = shared_from_this()] { self->OnLost(); });
  });
}

RunResult Supervisor::Finish() {
  ended_ = true;
  on_lost_.reset();
  beat_.cancel();
  if (watchdog_) {
    terminal_.TakeBackFrom(watchdog_->group());
    watchdog_events_.release();
    watchdog_.reset();
  }
  RunResult result;
  result.lost = stopping_ || refusal_told_ == Refusal::kLostTheLock;
  core::RunEnd end = {.was_told_to_stop = WasToldToStop(),
                      .loss_replaces = core::LossReplaces::kAnyResult,
                      .is_recoverable = is_recoverable_};
  core::Loss loss = core::Loss::kNone;
  if (result.lost) {
    AwaitVotes();
    loss = report_.IsOnlyMaxHold() ? core::Loss::kMaxHold : core::Loss::kLost;
    result.status = report_.AsStatus(Outcome());
    result.ending = kExitLost;
  } else if (timed_out_) {
    end.result = kOutcomeTimeout;
    result.ending = kExitTimeout;
  } else if (ending_) {
    end.result = OutcomeOf(*ending_);
    result.ending = {ending_->exit_code, EndsUsToo(ending_->signal) ? ending_->signal : 0};
  }
  result.outcome = core::OutcomeOfRun(end, loss);
  result.is_loss_ignored = lost_ && policy_.on_lost == OnLost::kIgnore;
  result.stopped_by = stopped_by_;
  context_.events().OnExtension(nullptr);
  result.interrupted = interrupted_;
  result.is_final = is_final_ || interrupted_;
  return result;
}

bool Supervisor::WasToldToStop() const {
  if (timed_out_) return false;  // A timeout is final, even during a shutdown.
  if (stopped_by_ != 0) return true;
  // Ctrl-C reaches only the command, and SIGHUP proves to be a stop only when it ends the command.
  return interrupted_ && ending_ && ending_->exit_code != 0;
}

void Supervisor::OnSignal(int signal, bool by_watchdog) {
  if (deduplicator_.IsEcho(signal, by_watchdog)) return;
  const bool interrupts = signal == SIGTERM || signal == SIGINT;
  // A command that still runs may take these as a request to reload, or to dump its state.
  const bool may_interrupt = signal == SIGHUP || signal == SIGQUIT;
  const bool is_winding_down = ending_ || stopping_;
  if (interrupts || (may_interrupt && is_winding_down)) interrupted_ = true;
  if (interrupts || may_interrupt) stop_requested_ = true;
  if (ended_) return;
  // For process 1 of a container, SIGQUIT is the stop signal of its image.
  const bool is_shutdown = interrupts || (signal == SIGQUIT && getpid() == 1);
  if (is_shutdown && !HasWorkEnded()) stopped_by_ = signal;
  if (watchdog_gone_) return KillWithoutWatchdog();
  if (signal == SIGCHLD) return watchdog_->Wake();
  if (signal == SIGCONT) return OnContinued();
  PassOn(signal);
}

void Supervisor::PassOn(int signal) {
  using Kind = WatchdogOrder::Kind;
  passed_on_.insert(signal);
  const bool terminates = signal == SIGTERM || signal == SIGINT;
  const bool to_command_only = signal_command_only_ && signal != SIGTSTP;
  if (to_command_only) {
    Order({Kind::kSignalCommand, signal});
    // A suspended process handles no signal.
    if (terminates) Order({Kind::kSignalCommand, SIGCONT});
    if (awaits_rest_) report_rest_at_ = net::Now();
  } else {
    // Other signals than these two would kill helper processes that do not expect them.
    Order({terminates ? Kind::kSignalAll : Kind::kSignalGroup, signal});
  }
  std::vector<Descendant> receivers = descendants_.List();
  if (to_command_only) {
    std::erase_if(receivers,
                  [this](const Descendant& each) { return each.pid != watchdog_->group(); });
  }
  const std::string refusal = RefusalText(std::move(receivers));
  if (refusal.empty()) return;
  PrintStderr(absl::StrCat("cannot pass SIG", sigabbrev_np(signal), " on: ", refusal,
                           "; the lock is kept until the command ends"));
}

// The lock does not cover processes that a command of `run` leaves behind when it ends by itself.
// In all other cases they must end before the lock is released.
void Supervisor::OnCommandEnded(const ExitStatus& ending) {
  ending_ = ending;
  const bool by_itself = !stopping_ && refusal_told_ != Refusal::kLostTheLock;
  // Ctrl-C goes to the command alone if it has the terminal. Many commands then exit with 130.
  const bool interrupted = EndsUsToo(ending.signal) ||
                           (terminal_.was_lent() && ending.exit_code == kExitSignal + SIGINT);
  is_final_ = by_itself;
  if (interrupted) interrupted_ = true;
  const bool was_asked = interrupted || stop_requested_;
  if (!was_asked && !stopping_ && leftovers_ == Leftovers::kKeep) {
    ended_ = true;
    return;
  }
  const auto now = net::Now();
  if (signal_command_only_ && HasEndedOnRequest(ending) && !stopping_ && !timed_out_) {
    // The deadlines of the lease and of the timeout stay in force.
    awaits_rest_ = true;
    report_rest_at_ = now + kQuietWaitForRest;
    return;
  }
  // Many programs take a second SIGTERM as a request to skip their cleanup.
  own_deadlines_ = {passed_on_.contains(SIGTERM) ? core::kNever : now, now + policy_.grace};
  Watch(deadlines_);
  if (RecordRefusal()) SayWhatRemains();
}

// A command that has survived SIGHUP or SIGQUIT took it as a request to reload, or to dump its
// state. If it ends later, it may have crashed, and nothing would end its other processes.
bool Supervisor::HasEndedOnRequest(const ExitStatus& ending) const {
  if (passed_on_.contains(SIGTERM) || passed_on_.contains(SIGINT)) return true;
  const bool is_ctrl_c = terminal_.was_lent() && ending.exit_code == kExitSignal + SIGINT;
  if (is_ctrl_c) return true;
  const bool died_of_hup_or_quit = ending.signal == SIGHUP || ending.signal == SIGQUIT;
  return died_of_hup_or_quit && passed_on_.contains(ending.signal);
}

void Supervisor::SayWhatRemains() {
  if (std::exchange(remains_told_, true)) return;
  const std::vector<Descendant> rest = descendants_.List();
  std::string why = RefusalText(rest);
  if (why.empty()) {
    why = rest.empty() ? "its processes cannot be found; is /proc mounted?"
                       : "SIGKILL has not yet ended " + ProcessesText(rest);
  }
  PrintStderr(absl::StrCat(Printable(NamesText(lock_.names())),
                           ": the lock is kept until all of the command has ended: ", why));
}

void Supervisor::SayWhatIsAwaited() {
  report_rest_at_ = core::kNever;
  std::vector<Descendant> rest = descendants_.List();
  // The list includes the watchdog.
  std::erase_if(
      rest, [](const Descendant& each) { return each.zombie || each.program == kWatchdogName; });
  if (rest.empty() || stopping_ || timed_out_) return;
  PrintStderr(absl::StrCat(
      Printable(NamesText(lock_.names())), ": the command has ended, and the lock is kept for its ",
      ProcessesText(rest),
      ". With --signal-command-only, no signal is forwarded there; use kill if need be"));
}

// Returns whether the program ends by the signal that ended the command, so that a shell's loop
// ends, too. As in flock(1), this is a signal of the keyboard, or one that the program also got.
bool Supervisor::EndsUsToo(int signal) const {
  return signal == SIGINT || signal == SIGQUIT || passed_on_.contains(signal);
}

// Ctrl-Z must stop the process that the shell knows, which is this one.
void Supervisor::OnCommandSuspended(int signal) {
  const bool wants_terminal = signal == SIGTTIN || signal == SIGTTOU;
  if (wants_terminal && terminal_.IsOurs()) {
    terminal_.GiveTo(watchdog_->group());
    return Order({WatchdogOrder::Kind::kSignalGroup, SIGCONT});
  }
  // A SIGSTOP to the command alone, perhaps of a debugger, does not stop the extension of the lock.
  if (signal == SIGSTOP && !terminal_.was_lent()) return;
  terminal_.TakeBackFrom(watchdog_->group());
  kill(getpid(), SIGSTOP);
}

void Supervisor::OnContinued() {
  watchdog_->Wake();
  ReadWatchdog();
  // The lock was not extended while this process was stopped.
  if (stopping_ || (lock_.valid_for().count() <= 0 && policy_.on_lost != OnLost::kIgnore)) return;
  if (terminal_.was_lent() && terminal_.IsOurs()) terminal_.GiveTo(watchdog_->group());
  Order({WatchdogOrder::Kind::kSignalGroup, SIGCONT});
}

// Updates the deadlines even after a failure, which may have shortened the lease.
void Supervisor::OnExtension(const absl::Status& status) {
  DetectSuspension();
  if (status.ok() && !stopping_) report_.RecordSuspension({});
  report_.RecordExtension(status);
  votes_missing_ = false;
  if (ended_ || lock_.valid_for().count() <= 0) return;
  if (status.ok() && !report_.MaxHoldIsOver()) refusal_told_ = Refusal::kNone;
  RecordValidity();
  Watch(LeaseDeadlines());
}

void Supervisor::RecordValidity() {
  const auto now = net::Now();  // Read first, so that a delay makes the time earlier.
  valid_until_ = now + lock_.valid_for();
}

Deadlines Supervisor::LeaseDeadlines() const {
  return policy_.Before(std::min(valid_until_, report_.HoldEnd()));
}

void Supervisor::Watch(const Deadlines& deadlines) {
  deadlines_ = deadlines;
  Order({.deadlines = {std::min(deadlines.term_at, own_deadlines_.term_at),
                       std::min(deadlines.kill_at, own_deadlines_.kill_at)}});
}

void Supervisor::Order(const WatchdogOrder& order) {
  if (!watchdog_->Send(order)) OnWatchdogGone();
}

void Supervisor::OnLost() {
  if (ended_ || lost_) return;
  DetectSuspension();
  lost_ = true;
  valid_until_ = std::min(valid_until_, net::Now());
  if (policy_.on_lost == OnLost::kIgnore) {
    return PrintStderr(absl::StrCat("warning: ", report_.Loss(), report_.OutageText(),
                                    "; the command keeps running without the lock"));
  }
  Watch(policy_.AtOnce(net::Now(), deadlines_));
  if (ending_ || stopping_) OnRefused();  // The watchdog has nothing more to report.
}

// Without a watchdog, the command would outlive the lock if this process were killed.
void Supervisor::OnWatchdogGone() {
  if (ended_ || watchdog_gone_) return;
  watchdog_gone_ = true;
  if (!stopping_) report_.RecordWatchdogGone();
  if (!HasWorkEnded()) stopping_ = true;
  own_deadlines_.kill_at = net::Now();
  KillWithoutWatchdog();
  RecordRefusal();
}

// This process adopts the children of the watchdog.
void Supervisor::KillWithoutWatchdog() {
  // Without /proc, only the group can be found. Its number is not reused while it has our child.
  const pid_t group = watchdog_->group();
  siginfo_t ignored;
  const bool is_ours = waitid(P_PGID, group, &ignored, WEXITED | WNOHANG | WNOWAIT) == 0;
  descendants_.Kill(is_ours && !HasProc() ? group : 0);
  Orphans::Reap();
  if (!descendants_.Remain()) ended_ = true;
}

void Supervisor::Tick() {
  DetectSuspension();
  if (watchdog_gone_) KillWithoutWatchdog();
  if (net::Now() - kTimeToDie > own_deadlines_.kill_at) {
    ReadWatchdog();
    if (!ended_) SayWhatRemains();
  }
  if (net::Now() >= report_rest_at_) SayWhatIsAwaited();
  beat_.expires_after(std::min(policy_.ttl / 8, kLongestBeat));
  beat_.async_wait([self = shared_from_this()](const asio::error_code& error) {
    if (!error && !self->ended_) self->Tick();
  });
}

// Called before the events after a pause are judged, because the nodes seem silent then. The pause
// is the reason of a loss if the time to end the command came meanwhile.
void Supervisor::DetectSuspension() {
  const auto now = net::Now();
  const auto pause = now - std::exchange(last_beat_, now);
  const bool too_late = now >= deadlines_.term_at || lock_.valid_for().count() <= 0;
  if (pause < policy_.ttl / 4 || !too_late || stopping_ || lost_) return;
  if (!report_.LastExtensionFailed() && !report_.MaxHoldIsOver()) report_.RecordSuspension(pause);
}

void Supervisor::ReadWatchdog() {
  DetectSuspension();
  int suspended_by = 0;
  while (const auto report = watchdog_->Read()) {
    // Only the latest report counts: the command may have been continued or ended since.
    suspended_by = report->kind == WatchdogReport::Kind::kSuspended ? report->value : 0;
    if (!ended_) OnReport(*report);
  }
  if (suspended_by != 0) OnCommandSuspended(suspended_by);
}

void Supervisor::OnReport(const WatchdogReport& report) {
  using Kind = WatchdogReport::Kind;
  const bool ends_work =
      report.kind == Kind::kEnded || (report.kind == Kind::kEmpty && awaits_rest_);
  if (ends_work) CheckEndWasUnderLock(report.noticed_at);
  if (report.kind == Kind::kEnded) OnCommandEnded(EndingOf(report.value));
  if (report.kind == Kind::kSignalled) OnSignal(report.value, true);
  if (report.kind == Kind::kEmpty) ended_ = true;
  if (report.kind == Kind::kTerm || report.kind == Kind::kKill) {
    OnDeadline(report.kind == Kind::kKill);
  }
  if (report.kind == Kind::kRefused && !HasWorkEnded() && !RecordTimeout()) OnRefused();
}

// If the whole host was paused, the command can resume first, work without the lock, and end before
// the watchdog can stop it. A lock that is found gone may have been removed long before that.
void Supervisor::CheckEndWasUnderLock(core::TimePoint ended_by) {
  const bool was_in_time = ended_by <= valid_until_ || lock_.valid_for().count() > 0;
  const bool was_under_lock = was_in_time && !report_.IsLockGone();
  const bool is_loss_known = stopping_ || refusal_told_ == Refusal::kLostTheLock;
  if (was_under_lock || is_loss_known) return;
  if (policy_.on_lost != OnLost::kIgnore) {
    stopping_ = true;
    ended_too_late_ = true;
  } else if (!std::exchange(lost_, true)) {
    PrintStderr(absl::StrCat("warning: ", report_.Loss(), "; ", kEndedTooLate));
  }
}

void Supervisor::OnDeadline(bool kills) {
  if (stopping_ || (!HasWorkEnded() && RecordTimeout())) return;
  if (HasWorkEnded()) {
    if (kills) {
      PrintStderr(absl::StrCat(Printable(NamesText(lock_.names())),
                               ": killing the processes that the command left ",
                               "behind; to give them more time, raise --grace and --ttl"));
    }
    return;
  }
  stopping_ = true;
  votes_missing_ = !report_.LastExtensionFailed() && !report_.MaxHoldIsOver();
  const std::string what = kills ? "killing the command"
                                 : absl::StrCat("sending SIGTERM to the command, and SIGKILL in ",
                                                core::FormatDuration(policy_.grace));
  refusal_.clear();
  const std::string rest = RecordRefusal() ? absl::StrCat(", but not all of it: ", refusal_) : "";
  PrintStderr(absl::StrCat(report_.Loss(), "; ", what, rest));
}

// The client goes on extending the lock, which may last until the command ends by itself.
void Supervisor::OnRefused() {
  const bool held = lock_.valid_for().count() > 0;
  const Refusal refusal = held ? Refusal::kKeepsTheLock : Refusal::kLostTheLock;
  if (ended_) return;
  if (!RecordRefusal()) return;
  if (refusal_told_ == refusal) return;
  refusal_told_ = refusal;
  PrintStderr(
      held ? absl::StrCat(report_.Threat(), "; the command cannot be told to end, and keeps the ",
                          "lock for as long as it can be extended: ", refusal_)
           : absl::StrCat(report_.Loss(), "; the command runs on without the lock: ", refusal_));
}

// Returns whether the deadline that has passed is that of the timeout, and not of the lease.
bool Supervisor::RecordTimeout() {
  if (own_deadlines_.term_at > std::min(deadlines_.term_at, net::Now())) return false;
  leftovers_ = Leftovers::kStop;
  timed_out_ = true;
  return true;
}

// Updates refusal_. Returns whether there are processes that may not be signalled.
bool Supervisor::RecordRefusal() {
  const std::string refusal = RefusalText(descendants_.List());
  if (!refusal.empty()) refusal_ = refusal;
  return !refusal.empty();
}

// Waits for the result of the running extension, which has the votes of the nodes. This delays
// nobody, because the nodes do not grant the lock before the end of the lease.
void Supervisor::AwaitVotes() {
  asio::steady_timer bound(context_.io(), lock_.valid_for());
  bool over = false;
  bound.async_wait([&over](const asio::error_code&) { over = true; });
  context_.RunUntil([&] { return over || !votes_missing_; });
  bound.cancel();
  context_.RunUntil([&] { return over; });
}

// Returns what happened to a command that had to end because of the loss.
std::string Supervisor::Outcome() const {
  if (ended_too_late_) return kEndedTooLate;
  if (refusal_.empty()) return "the command was stopped";
  return absl::StrCat(stopping_ ? "the command was told to end, but not all of it: "
                                : "the command ran on without the lock: ",
                      refusal_);
}

}  // namespace holdfast::cli

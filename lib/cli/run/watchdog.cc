#include "cli/run/watchdog.h"

#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/timerfd.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "absl/status/statusor.h"
#include "base/time.h"
#include "cli/common/process.h"
#include "cli/run/descendants.h"
#include "net/clock.h"

namespace holdfast::cli {
namespace {

using core::TimePoint;

// The watchdog exits within microseconds, unless it is suspended or the host is very busy.
constexpr int kGoodbyeMs = 1'000;

// Returns false after the timeout.
bool AwaitReadable(int fd, int timeout_ms) {
  pollfd readable{fd, POLLIN, 0};
  int ready = 0;
  do {
    ready = poll(&readable, 1, timeout_ms);
  } while (ready < 0 && errno == EINTR);
  return ready > 0;
}

// The descriptors of the watchdog, in the order that KeepOnly() is given.
enum WatchdogFile { kWrapperSocket = kFirstKept, kDeadlineTimer, kSignalQueue };

// How often to try again to signal processes that may not be signalled, or that do not die. A
// set-user-ID program can be signalled once it has dropped its privileges.
constexpr std::chrono::milliseconds kRetry{100};

void SendReport(int socket, const WatchdogReport& report) {
  send(socket, &report, sizeof report, MSG_DONTWAIT | MSG_NOSIGNAL);
}

class WatchdogProcess {
 public:
  WatchdogProcess(const Descendants& descendants, pid_t command, const Deadlines& deadlines)
      : descendants_(descendants), command_(command), group_(command), deadlines_(deadlines) {}

  [[noreturn]] void Run() {
    for (;;) {
      Arm();
      pollfd ready[] = {{orphaned_ ? -1 : kWrapperSocket, POLLIN, 0},
                        {kSignalQueue, POLLIN, 0},
                        {kDeadlineTimer, POLLIN, 0}};
      poll(ready, 3, -1);
      if (ready[1].revents != 0) TakeSignal();
      Reap();
      // Deadlines come before orders, because a late order must not move a deadline that has
      // passed.
      ActOnDeadlines();
      if (ready[0].revents != 0) TakeOrder();
      if (orphaned_ && empty_) _exit(1);
    }
  }

 private:
  using Kind = WatchdogReport::Kind;

  static void Report(Kind kind, int value = 0) {
    SendReport(kWrapperSocket, {.kind = kind, .value = value, .noticed_at = net::Now()});
  }

  // For reports that can repeat. While the wrapper does not read, they leave room for the others.
  static void ReportIfRoom(Kind kind, int value) {
    pollfd room{kWrapperSocket, POLLOUT, 0};
    if (poll(&room, 1, 0) > 0) Report(kind, value);
  }

  void TakeOrder() {
    WatchdogOrder order;
    const ssize_t size = recv(kWrapperSocket, &order, sizeof order, MSG_DONTWAIT);
    if (size < 0 && (errno == EAGAIN || errno == EINTR)) return;
    if (size != sizeof order) {
      orphaned_ = true;
      deadlines_.kill_at = retry_at_ = {};
      return;
    }
    switch (order.kind) {
      case WatchdogOrder::Kind::kWatch:
        return Watch(order.deadlines);
      case WatchdogOrder::Kind::kSignalCommand:
        if (!command_ended_) kill(command_, order.signal);
        return;
      case WatchdogOrder::Kind::kSignalGroup:
        if (group_ != 0) kill(-group_, order.signal);
        return;
      case WatchdogOrder::Kind::kSignalAll:
        return descendants_.Terminate(order.signal, group_);
      case WatchdogOrder::Kind::kGoodbye:
        _exit(0);
    }
  }

  void Watch(const Deadlines& deadlines) {
    refused_ = false;
    deadlines_.term_at = deadlines.term_at;
    // After SIGTERM the command never gets more time.
    deadlines_.kill_at =
        termed_ ? std::min(deadlines_.kill_at, deadlines.kill_at) : deadlines.kill_at;
  }

  // `kill $PPID` in the command means the wrapper.
  static void TakeSignal() {
    signalfd_siginfo signal{};
    if (read(kSignalQueue, &signal, sizeof signal) != sizeof signal) return;
    if (signal.ssi_signo == SIGCHLD) return;
    ReportIfRoom(Kind::kSignalled, static_cast<int>(signal.ssi_signo));
  }

  void Reap() {
    int status = 0;
    // Bounded, so that descendants that fork and exit in a loop cannot delay a deadline.
    for (int i = 0; i < 1000; ++i) {
      const pid_t child = waitpid(-1, &status, WNOHANG | WUNTRACED | WCONTINUED | __WALL);
      if (child <= 0) break;
      if (child == command_ && !command_ended_) OnCommandChanged(status);
    }
    if (!command_ended_ || empty_) return;
    // The kernel may give the number of an empty group to another process.
    if (group_ != 0 && kill(-group_, 0) != 0 && errno == ESRCH) group_ = 0;
    empty_ = !descendants_.Remain();
    if (empty_) Report(Kind::kEmpty);
  }

  void OnCommandChanged(int status) {
    if (WIFEXITED(status) || WIFSIGNALED(status)) {
      command_ended_ = true;
      return Report(Kind::kEnded, status);
    }
    ReportIfRoom(Kind::kSuspended, WIFSTOPPED(status) ? WSTOPSIG(status) : 0);
  }

  void ActOnDeadlines() {
    const TimePoint now = net::Now();
    if (empty_) return;
    if (killed_) return Kill(now);  // A process that was forked or adopted meanwhile may live.
    if (now < NextAction()) return;
    if (!termed_ && AllAreOutOfReach()) {
      retry_at_ = now + kRetry;
      if (!std::exchange(refused_, true)) Report(Kind::kRefused);
      return;
    }
    termed_ = true;
    killed_ = now >= deadlines_.kill_at;
    Report(killed_ ? Kind::kKill : Kind::kTerm);
    if (killed_) return Kill(now);
    descendants_.Terminate(SIGTERM, group_);
  }

  void Kill(TimePoint now) {
    descendants_.Kill(group_);
    retry_at_ = now + kill_pause_;
    kill_pause_ = std::min(2 * kill_pause_, kRetry);
  }

  bool AllAreOutOfReach() const {
    if (!command_ended_ && kill(command_, 0) == 0) return false;
    std::vector<Descendant> all = descendants_.List();
    std::erase_if(all, [](const Descendant& process) { return process.zombie; });
    return !all.empty() &&
           std::ranges::all_of(all, [](const Descendant& process) { return process.out_of_reach; });
  }

  TimePoint NextAction() const {
    if (empty_) return core::kNever;
    const TimePoint term_at = termed_ ? core::kNever : deadlines_.term_at;
    return std::max(std::min(term_at, deadlines_.kill_at), retry_at_);
  }

  void Arm() const {
    const TimePoint next = NextAction();
    itimerspec spec{};  // Zero disarms the timer.
    if (next != core::kNever) {
      const auto at = std::max(next.time_since_epoch(), core::nanoseconds(1));
      const auto seconds = std::chrono::floor<std::chrono::seconds>(at);
      spec.it_value.tv_sec = seconds.count();
      spec.it_value.tv_nsec = (at - seconds).count();
    }
    timerfd_settime(kDeadlineTimer, TFD_TIMER_ABSTIME, &spec, nullptr);
  }

  const Descendants& descendants_;
  const pid_t command_;
  pid_t group_;  // The command's process group; 0 once it is empty.
  Deadlines deadlines_;
  TimePoint retry_at_;
  std::chrono::milliseconds kill_pause_{1};
  bool refused_ = false;  // kRefused was sent since the deadlines were last set.
  bool termed_ = false;
  bool killed_ = false;
  bool command_ended_ = false;
  bool empty_ = false;     // No descendant is left.
  bool orphaned_ = false;  // The wrapper has died.
};

}  // namespace

pid_t ForkWithSignalsBlocked() {
  sigset_t all, before;
  sigfillset(&all);
  pthread_sigmask(SIG_SETMASK, &all, &before);
  const pid_t pid = fork();
  if (pid != 0) pthread_sigmask(SIG_SETMASK, &before, nullptr);
  return pid;
}

absl::StatusOr<Watchdog> Watchdog::Start(Child& child, const Deadlines& deadlines) {
  int ends[2];
  // SEQPACKET keeps messages whole, and shows each side the end of the other.
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return SystemError("cannot make a socket for the watchdog process");
  }
  net::UniqueFd ours(ends[0]), theirs(ends[1]);
  const pid_t pid = ForkWithSignalsBlocked();
  if (pid < 0) return SystemError("cannot start the watchdog process");
  if (pid == 0) {
    ours.Reset();
    BeWatchdog(theirs.get(), child, deadlines);
  }
  theirs.Reset();
  Watchdog watchdog(pid, std::move(ours));
  AwaitReadable(watchdog.fd(), -1);
  watchdog.group_ = watchdog.Read().value_or(WatchdogReport{.value = -ESRCH}).value;
  if (watchdog.group_ < 0) return SystemError("cannot start the command", -watchdog.group_);
  return watchdog;
}

Watchdog::Watchdog(pid_t pid, net::UniqueFd socket)
    : pid_(pid), process_(PidfdOpen(pid)), socket_(std::move(socket)) {}

Watchdog::~Watchdog() {
  if (!socket_) return;
  Send({WatchdogOrder::Kind::kGoodbye});
  if (!AwaitReadable(process_.get(), kGoodbyeMs)) PidfdSignal(process_.get(), SIGKILL);
  waitpid(pid_, nullptr, WNOHANG);
}

bool Watchdog::Send(const WatchdogOrder& order) const {
  return send(socket_.get(), &order, sizeof order, MSG_DONTWAIT | MSG_NOSIGNAL) == sizeof order;
}

std::optional<WatchdogReport> Watchdog::Read() {
  WatchdogReport report;
  const ssize_t size = recv(socket_.get(), &report, sizeof report, MSG_DONTWAIT);
  if (size == sizeof report) return report;
  if (size >= 0 || (errno != EAGAIN && errno != EINTR)) gone_ = true;
  return std::nullopt;
}

void Watchdog::Wake() const { PidfdSignal(process_.get(), SIGCONT); }

void BeWatchdog(int socket, Child& child, const Deadlines& deadlines) {
  // Signals to the wrapper's group must not reach the watchdog. It stays in the session, because
  // the command needs the terminal.
  setpgid(0, 0);
  prctl(PR_SET_NAME, kWatchdogName);
  const Descendants descendants;
  sigset_t taken;
  sigemptyset(&taken);
  for (const int signal : {SIGCHLD, SIGHUP, SIGINT, SIGQUIT, SIGTERM, SIGUSR1, SIGUSR2}) {
    sigaddset(&taken, signal);
  }
  const int signals = signalfd(-1, &taken, SFD_CLOEXEC | SFD_NONBLOCK);
  const int timer = timerfd_create(CLOCK_BOOTTIME, TFD_CLOEXEC);
  const pid_t command = signals < 0 || timer < 0 ? -1 : child.Fork();
  if (command < 0 || chdir("/") != 0 || !KeepOnly({socket, timer, signals})) {
    SendReport(socket, {WatchdogReport::Kind::kStarted, -errno});
    _exit(1);
  }
  SendReport(kWrapperSocket, {WatchdogReport::Kind::kStarted, command});
  WatchdogProcess(descendants, command, deadlines).Run();
}

}  // namespace holdfast::cli

#include "cli/keeper.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/eventfd.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstddef>
#include <stop_token>
#include <string>

#include "absl/strings/str_cat.h"
#include "cli/background.h"
#include "cli/connect.h"
#include "cli/report.h"
#include "cli/system.h"
#include "holdfast/blocking.h"
#include "lock/core/limits.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;

// The lock that the keeper shall keep.
struct Order {
  // Has room for the suffix of a reader or a permit, and ends with a zero.
  std::array<char, core::kNonceDigits + 16> token;
  milliseconds ttl;
};

// The answer of a keeper that has the lock. Any other answer is an error message.
const std::string kTaken = "taken";

// The longest pause after a failed extension.
constexpr milliseconds kLongestRetry{250};

// A keeper hears by this socket that its lock will be released. Everybody can see the name, so it
// has only half of the token. The message has all of it.
struct Address {
  explicit Address(std::string_view token) {
    const std::string name = absl::StrCat("holdfast-keep-", std::string(token.substr(0, 16)));
    name.copy(path.sun_path + 1, name.size());  // The first byte stays 0: there is no such file.
    size = static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + 1 + name.size());
  }
  const sockaddr* get() const { return reinterpret_cast<const sockaddr*>(&path); }

  sockaddr_un path{.sun_family = AF_UNIX, .sun_path = {}};
  socklen_t size;
};

// Bounds the time that Receive() waits for a message.
void SetPatience(int socket, milliseconds time) {
  const timeval value{time.count() / 1000, time.count() % 1000 * 1000};
  setsockopt(socket, SOL_SOCKET, SO_RCVTIMEO, &value, sizeof value);
}

net::UniqueFd NewSocket() {
  net::UniqueFd made(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  SetPatience(made.get(), milliseconds(5000));  // An extension may be under way.
  return made;
}

std::string Receive(int socket) {
  std::array<char, 1024> message{};
  ssize_t size = 0;
  do {
    size = recv(socket, message.data(), message.size(), 0);
  } while (size < 0 && errno == EINTR);
  return {message.data(), static_cast<std::size_t>(std::max<ssize_t>(size, 0))};
}

// The keeper's side.
class KeeperProcess {
 public:
  // `process` is the pidfd of `number`.
  KeeperProcess(int socket, int process, pid_t number)
      : socket_(socket), process_(process), number_(number) {}

  void Run(const CommonOptions& options, const Names& names) {
    // The file may be another one when the lock is free.
    auto made = MakeClientOptions(options);
    Order order;
    if (!AwaitOrder(order)) return;
    ttl_ = order.ttl;
    const std::string token(order.token.data());
    auto lock = TakeOver(options, std::move(made), names, token);
    const net::UniqueFd calls = Listen(token);
    const std::string answer = lock.ok() ? kTaken : std::string(lock.status().message());
    send(socket_, answer.data(), answer.size(), MSG_NOSIGNAL);
    if (lock.ok() && chdir("/") == 0) Keep(*lock, calls.get());
  }

 private:
  // Returns false if the lock was not acquired, or if its process has ended. In the second case it
  // also ends the wait.
  bool AwaitOrder(Order& order) const {
    pollfd events[] = {{socket_, POLLIN, 0}, {process_, POLLIN, 0}};
    poll(events, 2, -1);
    if (events[0].revents == 0) kill(getppid(), SIGTERM);
    return events[0].revents != 0 && recv(socket_, &order, sizeof order, 0) == sizeof order;
  }

  absl::StatusOr<BlockingLock> TakeOver(const CommonOptions& options,
                                        absl::StatusOr<ClientOptions> made, const Names& names,
                                        std::string_view token) const {
    if (!made.ok()) return made.status();
    made->new_installation = false;  // A server that is empty by now has lost its data.
    const auto client = OpenBlockingClient(options, *std::move(made));
    if (!client.ok()) return client.status();
    auto lock = client->Attach(names, token);
    if (!lock.ok()) return lock;
    const absl::Status extended = lock->Extend(ttl_);
    if (!extended.ok()) return extended;
    return lock;
  }

  static net::UniqueFd Listen(std::string_view token) {
    net::UniqueFd calls = NewSocket();
    const Address address(token);
    const bool ready =
        bind(calls.get(), address.get(), address.size) == 0 && listen(calls.get(), 1) == 0;
    return ready ? std::move(calls) : net::UniqueFd();
  }

  // Returns when the process has ended, or the lock.
  void Keep(BlockingLock& lock, int calls) const {
    const net::UniqueFd lost(eventfd(0, EFD_CLOEXEC));
    const std::stop_callback on_loss(lock.lost(), [&] { eventfd_write(lost.get(), 1); });
    absl::Status extended;
    while (true) {
      const milliseconds pause = extended.ok() ? ttl_ / 3 : std::min(ttl_ / 20, kLongestRetry);
      pollfd events[] = {{process_, POLLIN, 0}, {calls, POLLIN, 0}, {lost.get(), POLLIN, 0}};
      poll(events, 3, static_cast<int>(pause.count()));
      if (events[0].revents != 0) return;  // The destructor of the lock releases it.
      if (events[1].revents != 0 && IsDismissed(lock, calls)) return;
      if (events[2].revents != 0) return EndProcess(lock, extended);
      extended = lock.Extend(ttl_);
    }
  }

  // The caller goes on when this process has ended.
  bool IsDismissed(BlockingLock& lock, int calls) const {
    const int caller = accept4(calls, nullptr, nullptr, SOCK_CLOEXEC);
    // Anybody may connect and say nothing. The next extension must still be in time.
    SetPatience(caller, ttl_ / 4);
    const bool dismissed = Receive(caller) == lock.token();
    if (!dismissed) close(caller);
    if (dismissed) lock.Detach();
    return dismissed;
  }

  void EndProcess(const BlockingLock& lock, const absl::Status& why) const {
    // A stderr of our own would keep others from seeing the end of the process's output.
    const net::UniqueFd err(open(absl::StrCat("/proc/", number_, "/fd/2").c_str(),
                                 O_WRONLY | O_APPEND | O_NOCTTY | O_NONBLOCK | O_CLOEXEC));
    if (err) dup2(err.get(), STDERR_FILENO);
    Say(absl::StrCat("lost ", Printable(lock.name()), ", and ends process ", number_, ": ",
                     why.ok() ? "the lease ran out" : Brief(why)));
    PidfdSignal(process_, SIGTERM);
  }

  const int socket_;
  const int process_;
  const pid_t number_;
  milliseconds ttl_{};
};

[[noreturn]] void BeKeeper(int socket, int process, const CommonOptions& options,
                           const Names& names) {
  // Neither the terminal nor a service manager's signal to all processes may end the keeper.
  setsid();
  sigset_t all;
  sigfillset(&all);
  sigprocmask(SIG_SETMASK, &all, nullptr);
  prctl(PR_SET_NAME, "holdfast-keep");
  if (!KeepOnly({socket, process})) _exit(1);
  KeeperProcess(kFirstKept, kFirstKept + 1, options.process).Run(options, names);
  _exit(0);
}

}  // namespace

absl::StatusOr<Keeper> Keeper::Start(const CommonOptions& options, const Names& names) {
  const net::UniqueFd process(PidfdOpen(options.process));
  if (!process || !PidfdSignal(process.get(), 0)) {
    return absl::InvalidArgumentError(absl::StrCat("--keep: process ", options.process, ": ",
                                                   ErrnoText(errno),
                                                   " (in a script, $$ is its own number)"));
  }
  int ends[2];
  if (socketpair(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0, ends) != 0) {
    return SystemError("cannot make a socket for the keeper of the lock");
  }
  net::UniqueFd ours(ends[0]), theirs(ends[1]);
  const pid_t keeper = fork();
  if (keeper < 0) return SystemError("cannot start the keeper of the lock");
  if (keeper == 0) BeKeeper(theirs.get(), process.get(), options, names);
  return Keeper(std::move(ours));
}

absl::Status Keeper::TakeOver(std::string_view token, milliseconds ttl) const {
  Order order{{}, ttl};
  std::copy_n(token.begin(), std::min(token.size(), order.token.size() - 1), order.token.begin());
  const bool sent = send(socket_.get(), &order, sizeof order, MSG_NOSIGNAL) == sizeof order;
  const std::string answer = sent ? Receive(socket_.get()) : "";
  if (answer == kTaken) return absl::OkStatus();
  return absl::UnavailableError(
      absl::StrCat("cannot keep the lock: ", answer.empty() ? "its keeper has ended" : answer));
}

void DismissKeeper(std::string_view token) {
  const Address address(token);
  const net::UniqueFd keeper = NewSocket();
  if (connect(keeper.get(), address.get(), address.size) != 0) return;
  send(keeper.get(), token.data(), token.size(), MSG_NOSIGNAL);
  Receive(keeper.get());  // Ends when the keeper has.
}

}  // namespace holdfast::cli

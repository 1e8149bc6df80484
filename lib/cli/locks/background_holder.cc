#include "cli/locks/background_holder.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <sys/prctl.h>
#include <sys/signalfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/time.h>
#include <sys/un.h>
#include <sys/wait.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <filesystem>
#include <stop_token>
#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "asio/posix/stream_descriptor.hpp"
#include "asio/post.hpp"
#include "base/text.h"
#include "cli/common/process.h"
#include "cli/common/report.h"
#include "net/stderr_log.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::milliseconds kReportPatience{100};

// A holder hears by this socket that its lock will be released. Everybody can see the name, so it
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

std::vector<int> OpenFiles() {
  std::vector<int> files;
  std::error_code error;
  for (const auto& file : std::filesystem::directory_iterator("/proc/self/fd", error)) {
    files.push_back(core::ParseNumber<int>(file.path().filename().string()).value_or(-1));
  }
  for (int file = 0; error && file < 1024; ++file) files.push_back(file);  // Without /proc.
  // One of them was the directory itself.
  std::erase_if(files, [](int file) { return file <= STDERR_FILENO || fcntl(file, F_GETFD) < 0; });
  return files;
}

// The events that end a holder. Handlers are cancelled, or dropped, with this object.
class HolderWatch : public std::enable_shared_from_this<HolderWatch> {
 public:
  enum class End { kNone, kProcessEnded, kDismissed, kLost };

  HolderWatch(asio::io_context& io, std::string_view token)
      : token_(token), process_(io), calls_(io), caller_(io) {}

  void Start(int process, int calls) {
    process_.assign(dup(process));
    WhenReadable(process_, [this] { Finish(End::kProcessEnded); });
    if (calls < 0) return;
    calls_.assign(dup(calls));
    Accept();
  }
  void Finish(End end) {
    if (end_ == End::kNone) end_ = end;
  }
  End end() const { return end_; }

 private:
  void WhenReadable(asio::posix::stream_descriptor& file, std::function<void()> then) {
    file.async_wait(asio::posix::descriptor_base::wait_read,
                    [weak = weak_from_this(), then = std::move(then)](asio::error_code error) {
                      if (!error && !weak.expired()) then();
                    });
  }

  // Anybody may connect and say nothing, so each caller replaces the previous one.
  void Accept() {
    WhenReadable(calls_, [this] {
      const int caller = accept4(calls_.native_handle(), nullptr, nullptr, SOCK_NONBLOCK);
      if (caller >= 0) {
        caller_.close();
        caller_.assign(caller);
        WhenReadable(caller_, [this] { Hear(); });
      }
      Accept();
    });
  }

  void Hear() {
    std::array<char, 128> message{};
    recv(caller_.native_handle(), message.data(), message.size() - 1, 0);
    if (message.data() == token_) Finish(End::kDismissed);
  }

  const std::string token_;
  asio::posix::stream_descriptor process_;
  asio::posix::stream_descriptor calls_;
  asio::posix::stream_descriptor caller_;
  End end_ = End::kNone;
};

}  // namespace

ExitStatus BackgroundHolder::Fork(pid_t process, bool json,
                                  const std::function<ExitStatus(BackgroundHolder&)>& acquire) {
  if (!HasProc()) {
    PrintStderr("warning: mount /proc, or a lost lock silently ends only the process");
  }
  std::vector<int> inherited = OpenFiles();
  BackgroundHolder holder(process);
  holder.inherited_ = std::move(inherited);
  if (!holder.script_.IsReachable()) {
    return ReportError(
        absl::InvalidArgumentError(absl::StrCat("--keep: process ", process, ": ", ErrnoText(errno),
                                                " (in a script, $$ is its own number)")),
        json);
  }
  sigset_t forwarded, before;
  sigemptyset(&forwarded);
  for (const int signal : {SIGINT, SIGTERM, SIGHUP}) sigaddset(&forwarded, signal);
  sigprocmask(SIG_BLOCK, &forwarded, &before);
  signal(SIGCHLD, SIG_DFL);  // If it is ignored, the child's status is lost.
  const net::UniqueFd signals(signalfd(-1, &forwarded, 0));
  int ends[2];
  const pid_t child = signals && pipe(ends) == 0 ? fork() : -1;
  if (child < 0) {
    return ReportError(SystemError("cannot start the process that holds the lock"), json);
  }
  holder.pipe_.Reset(ends[child == 0 ? 1 : 0]);
  close(ends[child == 0 ? 0 : 1]);
  if (child != 0) return holder.AwaitChild(child, signals.get());
  prctl(PR_SET_PDEATHSIG, SIGTERM);  // Ends the wait for the lock.
  sigprocmask(SIG_SETMASK, &before, nullptr);
  return acquire(holder);
}

ExitStatus BackgroundHolder::AwaitChild(pid_t child, int signals) const {
  pollfd events[] = {{pipe_.get(), POLLIN, 0}, {signals, POLLIN, 0}, {script_.pidfd(), POLLIN, 0}};
  while (events[0].revents == 0) {
    if (poll(events, 3, -1) < 0) continue;
    signalfd_siginfo arrived{};
    if (events[1].revents != 0 && read(signals, &arrived, sizeof arrived) > 0) {
      kill(child, static_cast<int>(arrived.ssi_signo));
    }
    if (events[2].revents != 0) {
      kill(child, SIGTERM);
      events[2].fd = -1;
    }
  }
  char kept = 0;
  if (read(pipe_.get(), &kept, 1) == 1) return kExitOk;
  int status = 0;
  waitpid(child, &status, 0);
  if (WIFEXITED(status)) return WEXITSTATUS(status);
  return {kExitSignal + WTERMSIG(status), WTERMSIG(status)};
}

void BackgroundHolder::OnGranted(std::string_view token) {
  script_.SpareCurrentDescendants();
  const Address address(token);
  calls_.Reset(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_NONBLOCK, 0));
  if (bind(calls_.get(), address.get(), address.size) != 0 || listen(calls_.get(), 1) != 0) {
    calls_.Reset();
  }
}

void BackgroundHolder::LeaveParent() {
  FinishStderr();
  // Neither the terminal nor a service manager's signal to all processes may end the holder.
  for (int number = 1; number < NSIG; ++number) signal(number, SIG_IGN);
  setsid();
  prctl(PR_SET_NAME, "holdfast-keep");
  std::error_code ignored;
  std::filesystem::current_path("/", ignored);
  // A reader of the parent's output must see its end. Files and terminals have no such reader.
  for (const int file : inherited_) close(file);
  struct stat info{};
  const bool is_file = fstat(STDERR_FILENO, &info) == 0 && S_ISREG(info.st_mode);
  if (is_file || isatty(STDERR_FILENO) != 0) log_.Reset(dup(STDERR_FILENO));
  const net::UniqueFd null(open("/dev/null", O_RDWR));
  for (const int file : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (dup2(null.get(), file) < 0) close(file);
  }
  OccupyStandardStreams();
  [[maybe_unused]] const ssize_t written = write(pipe_.get(), "k", 1);  // The parent may be gone.
}

void BackgroundHolder::Hold(CommandContext& context, Lock& lock) {
  using End = HolderWatch::End;
  const auto watch = std::make_shared<HolderWatch>(context.io(), lock.token());
  watch->Start(script_.pidfd(), calls_.get());
  const std::stop_callback on_loss(
      lock.lost(), [&] { asio::post(context.io(), [watch] { watch->Finish(End::kLost); }); });
  absl::Status extended;
  context.events().OnExtension([&](const absl::Status& status) { extended = status; });
  LeaveParent();
  context.RunUntil([&] { return watch->end() != End::kNone; });
  context.events().OnExtension(nullptr);
  const std::string name = Printable(NamesText(lock.names()));
  if (watch->end() == End::kDismissed) lock.Detach();
  if (watch->end() == End::kProcessEnded) {
    const absl::Status released = context.Await([&](auto done) { lock.Finish(done); });
    if (!IsLost(released)) return;
    Report(absl::StrCat("lost ", name, " before process ", script_.pid(),
                        " ended: ", Brief(released)));
  }
  if (watch->end() != End::kLost) return;
  Report(absl::StrCat("lost ", name, ", and ends process ", script_.pid(), ": ",
                      extended.ok() ? "the lease ran out" : Brief(extended)));
  script_.Terminate();
}

// The message goes to the stderr that the script has now. If that is the file in `log_`, only the
// shared position keeps the script's later output from overwriting the message.
void BackgroundHolder::Report(const std::string& message) const {
  const std::string path = absl::StrCat("/proc/", script_.pid(), "/fd/2");
  const net::UniqueFd current(open(path.c_str(), O_WRONLY | O_APPEND | O_NOCTTY | O_NONBLOCK));
  std::error_code ignored;
  const bool is_log = log_ && std::filesystem::equivalent(
                                  path, absl::StrCat("/proc/self/fd/", log_.get()), ignored);
  const net::UniqueFd& target = current && !is_log ? current : log_;
  if (target) dup2(target.get(), STDERR_FILENO);
  PrintStderr(message);
  // If stderr has room, the message precedes the end of the script, which may end its container.
  net::FlushStderrLog(kReportPatience);
}

void DismissBackgroundHolder(std::string_view token) {
  const Address address(token);
  const net::UniqueFd holder(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  const timeval patience{5, 0};
  setsockopt(holder.get(), SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
  if (connect(holder.get(), address.get(), address.size) != 0) return;
  send(holder.get(), token.data(), token.size(), MSG_NOSIGNAL);
  char none = 0;
  while (recv(holder.get(), &none, 1, 0) < 0 && errno == EINTR) {  // The holder hangs up.
  }
}

}  // namespace holdfast::cli

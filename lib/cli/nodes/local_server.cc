#include "cli/nodes/local_server.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <spawn.h>
#include <sys/stat.h>
#include <sys/wait.h>
#include <unistd.h>

#include <chrono>
#include <filesystem>
#include <string>
#include <system_error>
#include <thread>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "asio/io_context.hpp"
#include "asio/ip/tcp.hpp"
#include "base/status.h"
#include "cli/common/exit_codes.h"
#include "cli/common/process.h"
#include "holdfast/sync/redis.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/key_set.h"
#include "net/system.h"

namespace holdfast::cli {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

// The first program that is installed is used.
constexpr const char* kPrograms[] = {"redis-server", "valkey-server"};
constexpr std::chrono::seconds kStartBound{10};
constexpr milliseconds kPingTimeout{1'000};
constexpr milliseconds kPollInterval{10};
constexpr milliseconds kTermBound{5'000};
constexpr milliseconds kKillBound{5'000};
constexpr int kPortAttempts = 5;

std::vector<std::string> ServerArguments(const char* program, const LocalServer& server) {
  return {program,
          "--port",
          absl::StrCat(server.port),
          "--bind",
          "127.0.0.1",
          "--protected-mode",
          "yes",
          "--appendonly",
          "yes",
          "--appendfsync",
          "always",
          "--save",
          "",
          "--dir",
          server.folder,
          "--pidfile",
          server.folder + "/redis.pid",
          "--daemonize",
          "no"};
}

std::string LogPath(const LocalServer& server) { return server.folder + "/redis.log"; }

// Starts a daemon: in its own session, without inherited files and signal mask.
class DaemonSpawn {
 public:
  explicit DaemonSpawn(const LocalServer& server) {
    posix_spawn_file_actions_init(&files_);
    posix_spawnattr_init(&attributes_);
    posix_spawn_file_actions_addopen(&files_, 0, "/dev/null", O_RDONLY, 0);
    posix_spawn_file_actions_addopen(&files_, 1, LogPath(server).c_str(),
                                     O_WRONLY | O_CREAT | O_APPEND, 0600);
    posix_spawn_file_actions_adddup2(&files_, 1, 2);
    posix_spawn_file_actions_addclosefrom_np(&files_, 3);
    posix_spawn_file_actions_addchdir_np(&files_, server.folder.c_str());
    SetSignals();
    posix_spawnattr_setflags(&attributes_,
                             POSIX_SPAWN_SETSID | POSIX_SPAWN_SETSIGMASK | POSIX_SPAWN_SETSIGDEF);
  }
  DaemonSpawn(const DaemonSpawn&) = delete;
  DaemonSpawn& operator=(const DaemonSpawn&) = delete;
  ~DaemonSpawn() {
    posix_spawnattr_destroy(&attributes_);
    posix_spawn_file_actions_destroy(&files_);
  }

  // Returns an errno, which is ENOENT if there is no such program.
  int Run(std::vector<std::string> arguments, pid_t& pid) const {
    const std::vector<char*> pointers = PointersTo(arguments);
    return posix_spawnp(&pid, pointers[0], &files_, &attributes_, pointers.data(), environ);
  }

 private:
  void SetSignals() {
    sigset_t signals;
    sigemptyset(&signals);
    posix_spawnattr_setsigmask(&attributes_, &signals);
    sigfillset(&signals);
    posix_spawnattr_setsigdefault(&attributes_, &signals);
  }

  posix_spawn_file_actions_t files_;
  posix_spawnattr_t attributes_;
};

absl::Status SpawnError(int error) {
  if (error != ENOENT) return SystemError("cannot start a server", error);
  return WithExitCode(
      absl::NotFoundError("neither redis-server nor valkey-server is installed: install one, on "
                          "Debian the package redis-server"),
      kExitSystem);
}

bool AnswersPing(const LocalServer& server) {
  const auto redis = BlockingRedis::Create({.url = server.url(),
                                            .connect_timeout = kPingTimeout,
                                            .command_timeout = kPingTimeout,
                                            .reconnect = NeverReconnect()});
  return redis.ok() && redis->Execute({"PING"}).ok();
}

int FindFreePort() {
  asio::io_context io;
  const asio::ip::tcp::endpoint any(asio::ip::address_v4::loopback(), 0);
  return asio::ip::tcp::acceptor(io, any).local_endpoint().port();
}

enum class Start { kAnswers, kEnded, kTooSlow };

Start AwaitAnswer(const LocalServer& server) {
  const auto deadline = steady_clock::now() + kStartBound;
  while (steady_clock::now() < deadline) {
    if (waitpid(server.pid, nullptr, WNOHANG) == server.pid) return Start::kEnded;
    if (AnswersPing(server)) return Start::kAnswers;
    std::this_thread::sleep_for(kPollInterval);
  }
  return Start::kTooSlow;
}

// If our server could not bind its port, another process may have answered there. Then our server
// has ended.
bool StillRuns(pid_t pid) { return waitpid(pid, nullptr, WNOHANG) == 0; }

absl::Status DidNotStart(const LocalServer& server, const std::string& why) {
  return WithExitCode(absl::UnavailableError(absl::StrCat("the server on port ", server.port, " ",
                                                          why, "; its log: ", LogPath(server))),
                      kExitSystem);
}

int Spawn(LocalServer& server) {
  const DaemonSpawn spawn(server);
  int error = ENOENT;
  for (const char* program : kPrograms) {
    error = spawn.Run(ServerArguments(program, server), server.pid);
    if (error != ENOENT) break;
  }
  return error;
}

absl::Status TryStart(LocalServer& server) {
  const int error = Spawn(server);
  if (error != 0) return SpawnError(error);
  const Start start = AwaitAnswer(server);
  if (start == Start::kAnswers && StillRuns(server.pid)) return absl::OkStatus();
  if (start != Start::kTooSlow) return DidNotStart(server, "ended at once");
  (void)StopServer(server);
  return DidNotStart(server, "does not answer within 10 s");
}

// Marks a server as new, so that it votes at once. Without a mark it would have to wait, because it
// may have lost its data. The mark is the run_id of the server, so it ends with the next start;
// then it is renewed, unless a client has used the server, which removes the mark.
absl::Status MarkIfNew(const LocalServer& server, bool made) {
  ASSIGN_OR_RETURN(const auto redis, BlockingRedis::Create({.url = server.url()}));
  ASSIGN_OR_RETURN(const auto guard, redis.Execute({"HMGET", core::kGuardKey, "new", "run_id"}));
  const bool was_marked = !guard[0].text().empty() && guard[1].is_nil();
  if (!made && !was_marked) return absl::OkStatus();
  ASSIGN_OR_RETURN(const auto answer, redis.Execute({"INFO", "server"}));
  core::ServerInfo info;
  core::ParseInfo(answer.text(), info);
  return redis.Execute({"HSET", core::kGuardKey, "new", info.run_id}).status();
}

absl::StatusOr<LocalServer> Marked(const LocalServer& server, bool made) {
  const absl::Status marked = MarkIfNew(server, made);
  if (marked.ok()) return server;
  (void)StopServer(server);
  return DidNotStart(server, absl::StrCat("took no write (", marked.message(), ")"));
}

// Checks the working folder, because another process may have the same number by now.
bool IsThatServer(const LocalServer& server) {
  std::error_code error;
  const auto cwd = std::filesystem::read_symlink(absl::StrCat("/proc/", server.pid, "/cwd"), error);
  if (error) return false;
  return cwd == server.folder || cwd == server.folder + " (deleted)";
}

bool AwaitEnd(int process, milliseconds bound) {
  pollfd ended{process, POLLIN, 0};
  return poll(&ended, 1, static_cast<int>(bound.count())) > 0;
}

}  // namespace

std::string LocalServer::url() const { return absl::StrCat("redis://127.0.0.1:", port); }

const char* ServerStateName(ServerState state) {
  switch (state) {
    case ServerState::kRunning:
      return "running";
    case ServerState::kStopped:
      return "stopped";
    case ServerState::kNotAnswering:
      break;
  }
  return "not answering";
}

absl::StatusOr<LocalServer> StartServer(const std::string& folder, int port) {
  const bool made = mkdir(folder.c_str(), 0700) == 0;
  if (!made && errno != EEXIST) return SystemError(absl::StrCat("cannot make ", folder));
  absl::Status status;
  // Another process may take the free port before the server does.
  for (int attempt = 0; attempt < (port == 0 ? kPortAttempts : 1); ++attempt) {
    LocalServer server{folder, port == 0 ? FindFreePort() : port, 0};
    status = TryStart(server);
    // A known server whose folder is gone may have held locks.
    if (status.ok()) return Marked(server, made && port == 0);
    if (status.code() != absl::StatusCode::kUnavailable) break;
  }
  return status;
}

ServerState StateOf(const LocalServer& server) {
  if (!IsThatServer(server)) return ServerState::kStopped;
  return AnswersPing(server) ? ServerState::kRunning : ServerState::kNotAnswering;
}

absl::Status StopServer(const LocalServer& server) {
  const net::UniqueFd process(PidfdOpen(server.pid));
  // Checked after PidfdOpen(), which makes sure that the signals go to the same process.
  if (!process || !IsThatServer(server)) return absl::OkStatus();
  PidfdSignal(process.get(), SIGTERM);
  PidfdSignal(process.get(), SIGCONT);  // A stopped process takes no SIGTERM.
  if (!AwaitEnd(process.get(), kTermBound)) {
    PidfdSignal(process.get(), SIGKILL);
    if (!AwaitEnd(process.get(), kKillBound)) {
      return DidNotStart(server, absl::StrCat("(pid ", server.pid, ") does not end"));
    }
  }
  waitpid(server.pid, nullptr, WNOHANG);  // The server may be our own child.
  return absl::OkStatus();
}

}  // namespace holdfast::cli

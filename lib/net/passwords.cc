// Credentials providers for files and commands.
#include <algorithm>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/backoff.h"
#include "base/text.h"
#include "holdfast/credentials.h"
#include "net/clock.h"
#include "net/files.h"
#include "net/fork.h"
#include "net/password_command.h"

namespace holdfast {
namespace {

constexpr core::milliseconds kPasswordTimeout{30'000};
// For so long, the result of a command also serves servers that ask later.
constexpr core::milliseconds kPasswordSharing{1'000};

// `source` is the subject of errors.
absl::StatusOr<Credentials> PasswordIn(std::string text, const std::string& source) {
  const auto refuse = [&source](const char* why) {
    return absl::InvalidArgumentError(absl::StrCat(source, " ", why));
  };
  if (text.size() > net::kMaxPasswordBytes) return refuse("is larger than 64 KiB");
  text.erase(text.find_last_not_of("\r\n") + 1);
  if (text.starts_with("\xEF\xBB\xBF")) text.erase(0, 3);  // A byte order mark.
  if (text.empty()) return refuse("is empty");
  if (text.find('\0') != std::string::npos) return refuse("has NUL bytes: it must be UTF-8 text");
  if (text.find_first_of("\r\n") != std::string::npos) {
    return refuse("has several lines: it must have only the password");
  }
  return Credentials{.password = std::move(text)};
}

// Shares each run among the servers. A server that asks a second time gets a new run, because it
// may have refused the password.
class PasswordCommand {
 public:
  PasswordCommand(std::string command, core::milliseconds lifetime)
      : command_(std::move(command)), lifetime_(lifetime) {}
  ~PasswordCommand() { runs_.Destroy(); }

  absl::StatusOr<Credentials> Fetch(const Endpoint& server) {
    auto& [mutex, result, shared_until, served] = runs_.Get([] { return LastRun(); });
    const std::lock_guard lock(mutex);
    if (net::Now() < shared_until && served.insert(server.name()).second) return result;
    const auto began = std::chrono::system_clock::now();
    const auto output = net::RunPasswordCommand(command_, directory_, kPasswordTimeout);
    result =
        output.ok() ? PasswordIn(*output, "the output of the password command") : output.status();
    if (result.ok()) result->expiry = began + lifetime_;
    // The first run may be ahead of the connections, so that these need not wait for it.
    const core::milliseconds sharing = served.empty() ? kPasswordTimeout : kPasswordSharing;
    shared_until = net::Now() + std::min(result.ok() ? sharing : kPasswordSharing, lifetime_ / 2);
    served = {server.name()};
    return result;
  }

 private:
  struct LastRun {
    std::mutex mutex;  // Held while the command runs.
    absl::StatusOr<Credentials> result;
    core::TimePoint shared_until = core::kLongAgo;
    std::set<std::string> served;
  };

  const std::string command_;
  const std::string directory_ = net::AbsolutePath(".");
  const core::milliseconds lifetime_;
  net::PerProcess<LastRun> runs_;
};

}  // namespace

CredentialsProvider PasswordFromFile(std::string path) {
  std::string absolute = net::AbsolutePath(path);
  return [path = std::move(path),
          absolute = std::move(absolute)](const Endpoint&) -> absl::StatusOr<Credentials> {
    const std::string source = "the password file " + core::Printable(path);
    std::string text;
    const absl::Status read = net::ReadRegularFile(absolute, net::kMaxPasswordBytes + 1, text);
    if (read.ok()) return PasswordIn(std::move(text), source);
    const char* const hint =
        absl::IsInvalidArgument(read) ? ": name a regular file, or use a password command" : "";
    return absl::Status(read.code(), absl::StrCat(source, " ", read.message(), hint));
  };
}

CredentialsProvider PasswordFromCommand(std::string command, std::chrono::milliseconds lifetime) {
  const auto shared =
      std::make_shared<PasswordCommand>(std::move(command), core::BoundedPause(lifetime));
  return [shared](const Endpoint& server) { return shared->Fetch(server); };
}

}  // namespace holdfast

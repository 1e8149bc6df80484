#include "cli/common/logins.h"

#include <sys/stat.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "cli/common/report.h"
#include "config/passwords.h"
#include "config/sentinels.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::cli {
namespace {

constexpr std::chrono::seconds kSharedLoginTime{5};

struct ConfiguredLogin {
  Endpoint server = {};
  CredentialsProvider provider = {};  // Empty: the login of `server`.

  config::PasswordSource source() const {
    return config::PasswordTableOf(provider).SourceOf(server);
  }
};

// The keys are also the subjects of messages.
using ConfiguredLogins = std::map<std::string, ConfiguredLogin>;

// Several groups may have the same name.
std::string KeyOfGroup(const ClientOptions& options, std::size_t index) {
  const auto& groups = options.sentinel_groups;
  const std::string& name = groups[index].name;
  const auto earlier =
      std::count_if(groups.begin(), groups.begin() + std::ptrdiff_t(index),
                    [&](const SentinelGroup& group) { return group.name == name; });
  return absl::StrCat("the group ", name, earlier == 0 ? "" : absl::StrCat(" #", earlier + 1));
}

std::string KeyOfSentinels(const ClientOptions& options, std::size_t index) {
  return "the Sentinels of " + KeyOfGroup(options, index);
}

// One result of a provider serves all servers of a list, so it cannot replace several passwords.
bool HaveOneLogin(const std::vector<std::string>& urls, bool may_lack) {
  const Endpoint first = config::LoginRootOf(urls);
  return std::ranges::all_of(urls, [&](const std::string& url) {
    const Endpoint server = ParseUrl(url).value_or(Endpoint());
    if (may_lack && server.password.empty()) return true;
    return server.username == first.username && server.password == first.password;
  });
}

ConfiguredLogins LoginsIn(const ClientOptions& options) {
  ConfiguredLogins logins;
  for (const std::string& url : options.nodes) {
    const Endpoint node = ParseUrl(url).value_or(Endpoint());
    logins[node.name()] = {node, options.credentials};
  }
  for (const std::vector<std::string>& roots : options.clusters) {
    for (const std::string& url : roots) {
      const std::string name = ParseUrl(url).value_or(Endpoint()).name();
      logins[name] = {config::LoginRootOf(roots), options.credentials};
    }
  }
  for (std::size_t i = 0; i < options.sentinel_groups.size(); ++i) {
    const SentinelGroup& group = options.sentinel_groups[i];
    logins[KeyOfGroup(options, i)] = {config::DataServersOf(group),
                                      group.credentials ? group.credentials : options.credentials};
    logins[KeyOfSentinels(options, i)] = {config::LoginRootOf(group.sentinels),
                                          group.sentinel_credentials};
  }
  return logins;
}

// `elect` has a new client for each term, which needs the last good password of the one before.
// Stores `result` if it is good, and otherwise returns the stored one, if any.
absl::StatusOr<Credentials> OrLastOfProcess(const std::string& key,
                                            absl::StatusOr<Credentials> result) {
  struct Passwords {
    detail::CheckedMutex mutex;
    std::map<std::string, std::string> by_key ABSL_GUARDED_BY(mutex);
  };
  static auto* const passwords = new Passwords;  // Providers may still run after main().
  const detail::MutexLock lock(passwords->mutex);
  if (result.ok()) passwords->by_key[key] = result->password;
  const auto last = passwords->by_key.find(key);
  if (result.ok() || last == passwords->by_key.end()) return result;
  return Credentials{.password = last->second};
}

class LoginFollower {
 public:
  LoginFollower(std::optional<LoginFile> file, ConfiguredLogins logins)
      : file_(std::move(file)), logins_(std::move(logins)) {}

  // `asked` has the user that the client falls back on.
  absl::StatusOr<Credentials> Fetch(const std::string& key, const Endpoint& asked) {
    ConfiguredLogin login;
    absl::Status problem = Refresh(key, login);
    absl::StatusOr<Credentials> result = Credentials{.password = login.server.password};
    if (login.provider) result = login.provider(login.server);
    if (!result.ok()) problem = result.status();
    result = OrLastOfProcess(key, std::move(result));
    WarnOnce(key, problem, result.ok() && !result->password.empty());
    if (!result.ok()) return result;
    result->username = login.server.username;
    if (result->username.empty() && !asked.username.empty()) result->username = "default";
    return result;
  }

 private:
  // Sets `login` to the latest settings that could be read.
  absl::Status Refresh(const std::string& key, ConfiguredLogin& login) {
    detail::MutexLock lock(mutex_);
    login = logins_[key];
    // The first login is the one that the program has just read.
    if (!file_ || fetched_.insert(key).second) return absl::OkStatus();
    lock.unlock();  // A file system that hangs must not block later calls.
    // A file may refer to variables, which the program does not change once it has threads.
    ASSIGN_OR_RETURN(auto fresh, config::LoadConfigFile(file_->path, file_->format,
                                                        config::Overrides::All(file_->max_ttl)));
    if (file_->fallback) config::UseDefaultPassword(*file_->fallback, fresh.config.locks);
    const ConfiguredLogins in_file = LoginsIn(fresh.config.locks);
    if (!in_file.contains(key)) {
      return absl::NotFoundError("the configuration file no longer names it");
    }
    lock.lock();
    login = logins_[key] = in_file.at(key);
    return absl::OkStatus();
  }

  void WarnOnce(const std::string& key, const absl::Status& problem, bool has_password) {
    detail::MutexLock lock(mutex_);
    if (problem.ok()) failing_.erase(key);
    // Without an earlier password there is none to keep, and the client reports the failure.
    if (problem.ok() || !has_password) return;
    const bool is_news = failing_.empty();
    failing_.insert(key);
    lock.unlock();
    if (!is_news) return;
    PrintStderr(absl::StrCat("warning: cannot renew the login for ", Printable(key),
                             ", so the last one stays in use: ", problem.message()));
  }

  const std::optional<LoginFile> file_;
  detail::CheckedMutex mutex_;
  ConfiguredLogins logins_ ABSL_GUARDED_BY(mutex_);  // The last ones in use.
  std::set<std::string> fetched_ ABSL_GUARDED_BY(mutex_);
  std::set<std::string> failing_ ABSL_GUARDED_BY(mutex_);
};

void ShareResults(CredentialsProvider& provider) {
  struct Result {
    absl::StatusOr<Credentials> credentials;
    std::chrono::steady_clock::time_point until = {};
  };
  struct Results {
    detail::CheckedMutex mutex;
    std::map<std::string, Result> by_server ABSL_GUARDED_BY(mutex);
  };
  if (!provider) return;
  provider = [provider, results = std::make_shared<Results>()](const Endpoint& server) {
    const detail::MutexLock lock(results->mutex);
    Result& result = results->by_server[server.name()];
    if (std::chrono::steady_clock::now() >= result.until) {
      result.credentials = provider(server);
      result.until = std::chrono::steady_clock::now() + kSharedLoginTime;
    }
    return result.credentials;
  };
}

}  // namespace

absl::Status CheckPasswordFiles(const ClientOptions& options) {
  for (const auto& [key, login] : LoginsIn(options)) {
    const std::string path = login.source().file;
    if (path.empty()) continue;
    struct stat info{};
    if (stat(path.c_str(), &info) == 0 && !S_ISREG(info.st_mode)) {
      return absl::InvalidArgumentError(
          absl::StrCat("the password file ", Printable(path),
                       " is not a regular file, which can be read again for each connection; for "
                       "the output of a command use passwordCommand or --password-command"));
    }
    const absl::Status read = PasswordFromFile(path)(login.server).status();
    if (!read.ok()) return absl::InvalidArgumentError(read.message());
  }
  return absl::OkStatus();
}

void PrefetchPasswords(const ClientOptions& options) {
  static std::atomic_flag done;
  if (done.test_and_set()) return;
  std::vector<std::future<void>> runs;
  for (const auto& entry : LoginsIn(options)) {
    const config::PasswordTable table = {.of_all = entry.second.source()};
    if (table.of_all.command.empty()) continue;
    // Under another name than the server's, whose own request would cause a second run.
    const Endpoint stand_in = {.host = entry.first, .port = 1};
    std::packaged_task<void()> run([table, stand_in] { table(stand_in).IgnoreError(); });
    runs.push_back(run.get_future());
    std::thread(std::move(run)).detach();
  }
  const auto deadline = std::chrono::steady_clock::now() + options.connect_timeout;
  for (const std::future<void>& run : runs) run.wait_until(deadline);
}

bool UsesDefaultPassword(const ClientOptions& options) {
  const config::PasswordSource fallback = config::PasswordTableOf(options.credentials).fallback;
  return std::ranges::any_of(LoginsIn(options),
                             [&](const auto& entry) { return entry.second.source() == fallback; });
}

void FollowLogins(std::optional<LoginFile> file, ClientOptions& options) {
  const bool rereads = file.has_value();
  const auto follower = std::make_shared<LoginFollower>(std::move(file), LoginsIn(options));
  const auto provider_for = [&follower](const std::string& key) {
    return [follower, key](const Endpoint& server) { return follower->Fetch(key, server); };
  };
  for (std::size_t i = 0; i < options.sentinel_groups.size(); ++i) {
    SentinelGroup& group = options.sentinel_groups[i];
    if (rereads || group.credentials || options.credentials) {
      group.credentials = provider_for(KeyOfGroup(options, i));
    }
    if (group.sentinel_credentials || (rereads && HaveOneLogin(group.sentinels, false))) {
      group.sentinel_credentials = provider_for(KeyOfSentinels(options, i));
    }
  }
  const auto is_uniform = [](const auto& roots) { return HaveOneLogin(roots, true); };
  if (options.credentials || (rereads && std::ranges::all_of(options.clusters, is_uniform))) {
    options.credentials = [follower](const Endpoint& server) {
      return follower->Fetch(server.name(), server);
    };
  }
}

void ShareLogins(ClientOptions& options) {
  ShareResults(options.credentials);
  for (SentinelGroup& group : options.sentinel_groups) {
    ShareResults(group.credentials);
    ShareResults(group.sentinel_credentials);
  }
}

}  // namespace holdfast::cli

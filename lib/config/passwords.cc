#include "config/passwords.h"

#include <filesystem>
#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_replace.h"
#include "config/sentinels.h"
#include "config/servers.h"
#include "holdfast/detail/checked_mutex.h"
#include "net/fork.h"
#include "net/system.h"

namespace holdfast::config {
namespace {

// Equal commands share their runs, also if a file is read again.
CredentialsProvider SharedCommand(const PasswordSource& source) {
  struct Commands {
    detail::CheckedMutex mutex;
    std::map<std::pair<std::string, std::chrono::milliseconds>, CredentialsProvider> providers
        ABSL_GUARDED_BY(mutex);
  };
  static constinit net::PerProcess<Commands> all;
  Commands& commands = all.Get([] { return Commands(); });
  const detail::MutexLock lock(commands.mutex);
  CredentialsProvider& provider = commands.providers[{source.command, source.lifetime}];
  if (!provider) provider = PasswordFromCommand(source.command, source.lifetime);
  return provider;
}

Reading ToFilledText(std::string& text) {
  return [&text](const ConfigValue& value, ConfigReader& reader) {
    reader.Put(value, {"", &text});
    if (text.empty()) reader.Report(value, "is empty");
  };
}

}  // namespace

PasswordSource PasswordTable::SourceOf(const Endpoint& server) const {
  if (!of_all.empty()) return of_all;
  const auto found = of_server.find(server.name());
  if (found != of_server.end()) return found->second;
  return server.password.empty() ? fallback : PasswordSource();
}

absl::StatusOr<Credentials> PasswordTable::operator()(const Endpoint& server) const {
  const PasswordSource source = SourceOf(server);
  if (source.empty()) return Credentials{.password = server.password};
  return source.file.empty() ? SharedCommand(source)(server)
                             : PasswordFromFile(source.file)(server);
}

PasswordTable PasswordTableOf(const CredentialsProvider& provider) {
  const auto* const table = provider.target<PasswordTable>();
  return table == nullptr ? PasswordTable() : *table;
}

CredentialsProvider ProviderOf(PasswordTable table) {
  if (table.of_all.empty() && table.of_server.empty() && table.fallback.empty()) return nullptr;
  return table;
}

PasswordSource Anchored(PasswordSource source, const std::string& folder) {
  const std::filesystem::path base = folder;
  if (!source.file.empty()) source.file = net::AbsolutePath(base / source.file);
  if (source.command.empty()) return source;
  const std::string quoted = absl::StrReplaceAll(net::AbsolutePath(base / "."), {{"'", "'\\''"}});
  source.command = absl::StrCat("cd -P '", quoted, "' || cd /\n", source.command);
  return source;
}

PasswordSource PasswordKeys::Read(const ConfigValue& map, ConfigReader& reader,
                                  bool has_password) const {
  PasswordSource source;
  const ConfigValue* const path = map.Find(file);
  const ConfigValue* const line = map.Find(command);
  if (path != nullptr) reader.Put(*path, {"", ToFilledText(source.file)});
  if (line != nullptr) {
    reader.Put(*line, {"", ToFilledText(source.command)});
    if (path != nullptr) reader.Report(*line, absl::StrCat("not together with ", file));
    if (!reader.origin().distrust.empty()) reader.Report(*line, reader.origin().distrust);
  }
  if (const ConfigValue* const given = path != nullptr ? path : line; given && has_password) {
    reader.Report(*given, "not together with a password, as a key or in a URL: choose one");
  }
  if (const ConfigValue* const time = map.Find(lifetime)) {
    reader.Put(*time, {"", WithUnit({"", &source.lifetime, 1'000, kDay})});
    if (line == nullptr) reader.Report(*time, absl::StrCat("only together with ", command));
  }
  return Anchored(std::move(source), reader.origin().folder);
}

Endpoint LoginRootOf(const std::vector<std::string>& roots) {
  Endpoint first = ParseUrl(roots.front()).value_or(Endpoint());
  for (const std::string& url : roots) {
    Endpoint root = ParseUrl(url).value_or(Endpoint());
    root.tls = false;
    core::CompleteEndpoint(root, first);
  }
  return first;
}

std::vector<Endpoint> LockLoginsOf(const ClientOptions& locks) {
  std::vector<Endpoint> logins;
  logins.reserve(locks.nodes.size());
  for (const std::string& url : locks.nodes) logins.push_back(ParseUrl(url).value_or(Endpoint()));
  for (const std::vector<std::string>& roots : locks.clusters) logins.push_back(LoginRootOf(roots));
  for (const SentinelGroup& group : locks.sentinel_groups) {
    if (!group.credentials) logins.push_back(DataServersOf(group));
  }
  return logins;
}

void UseDefaultPassword(const PasswordSource& source, ClientOptions& locks) {
  const auto add = [&source](CredentialsProvider& provider) {
    PasswordTable table = PasswordTableOf(provider);
    table.fallback = source;
    provider = ProviderOf(std::move(table));
  };
  add(locks.credentials);
  if (locks.cache && locks.cache->cluster_credentials.empty()) add(locks.cache->credentials);
  if (!locks.credentials) return;
  // A provider sees only the first URL of a cluster.
  for (std::vector<std::string>& roots : locks.clusters) {
    if (!roots.empty()) roots.front() = FormatUrl(LoginRootOf(roots));
  }
}

}  // namespace holdfast::config

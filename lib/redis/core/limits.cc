#include "redis/core/limits.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_cat.h"
#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "holdfast/endpoint.h"
#include "redis/core/sentinel.h"

namespace holdfast::core {
namespace {

constexpr milliseconds kHour = std::chrono::hours(1);
constexpr milliseconds kDay = std::chrono::hours(24);
constexpr int kMaxRedirections = 1'000;
constexpr std::size_t kMinReplyBytes = 1024;
constexpr std::size_t kMaxReplyBytes = std::size_t{512} << 20;
constexpr std::size_t kMaxReplyElements = std::size_t{16} << 20;

absl::Status CheckNumbers(const RedisOptions& options) {
  constexpr milliseconds kNone{0};
  constexpr milliseconds kLeast{1};
  const milliseconds ping = options.ping_interval;
  for (const absl::Status& status : {
           CheckRange("connect_timeout", options.connect_timeout, kLeast, kHour),
           CheckRange("command_timeout", options.command_timeout, kLeast, kHour),
           CheckRange("offline_timeout", options.offline_timeout, kNone, kDay),
           CheckRange("ping_interval", ping, ping == kNone ? kNone : milliseconds(10), kDay),
           CheckRange("keep_alive", options.keep_alive, kNone, kDay),
           CheckNumber("max_redirections", options.max_redirections, 0, kMaxRedirections),
           CheckNumber("max_reply_bytes", options.max_reply_bytes, kMinReplyBytes, kMaxReplyBytes),
           CheckNumber("max_reply_elements", options.max_reply_elements, std::size_t{1},
                       kMaxReplyElements),
       }) {
    if (!status.ok()) return status;
  }
  return absl::OkStatus();
}

// The fields take the same way as a URL, so that the same rules hold for both.
absl::Status ReadServer(RedisOptions& options) {
  ASSIGN_OR_RETURN(Endpoint server,
                   ParseUrl(options.url.empty() ? FormatUrl(options.server) : options.url));
  CompleteEndpoint(options.server, server);
  options.server = std::move(server);
  return CheckSocketHasNoTls(options.server);
}

absl::Status ReadUrlSettings(RedisOptions& options) {
  std::vector<std::string> urls = options.cluster;
  urls.push_back(options.url.empty() ? FormatUrl(options.server) : options.url);
  std::span<SentinelGroup> groups;
  if (options.sentinel) groups = {&*options.sentinel, 1};
  return ApplyUrlSettings(urls, groups, UrlOptions(options));
}

absl::Status CheckCluster(const RedisOptions& options) {
  if (!options.url.empty()) return InvalidArgument("url: not together with cluster");
  if (options.server.database != 0) {
    return InvalidArgument("server: a cluster has no database but 0");
  }
  if (options.credentials && !options.cluster_credentials.empty()) {
    return InvalidArgument("credentials: not together with cluster_credentials");
  }
  if (options.cluster.size() > kMaxClusterRoots) {
    return InvalidArgument("cluster: more than " + std::to_string(kMaxClusterRoots) +
                           " root nodes");
  }
  for (const std::string& url : options.cluster) {
    ASSIGN_OR_RETURN(const auto root, ParseUrl(url));
    if (root.database != 0 || !root.unix_socket.empty()) {
      return InvalidArgument("cluster: " + MaskUrl(url) +
                             ": a cluster's node has a host, and no database but 0");
    }
  }
  return absl::OkStatus();
}

absl::Status CheckSentinel(const RedisOptions& options) {
  if (!options.url.empty() || !options.cluster.empty() || options.server != Endpoint()) {
    return InvalidArgument(
        "sentinel: not together with url, server or cluster; the group has the login, the database "
        "and the TLS setting");
  }
  return CheckSentinelGroup(*options.sentinel).status();
}

class UrlSettingsMerge {
 public:
  explicit UrlSettingsMerge(const UrlOptions& options) : options_(options) {}

  void Add(const std::string& url, TlsOptions& tls) {
    const absl::StatusOr<Endpoint> endpoint = ParseUrl(url);
    if (!endpoint.ok()) return;
    server_ = endpoint->name();
    const UrlSettings& settings = endpoint->settings;
    Set("client_name", settings.client_name, options_.client_name);
    Set("connect_timeout", settings.connect_timeout, options_.connect_timeout);
    Set("command_timeout", settings.command_timeout, options_.command_timeout);
    SetFile("ca_file", settings.ca_file, tls.ca_file);
    SetFile("certificate_file", settings.certificate_file, tls.certificate_file);
    SetFile("key_file", settings.key_file, tls.key_file);
  }

  const absl::Status& status() const { return status_; }

 private:
  template <class Value>
  void Set(const char* name, const Value& value, Value& option) {
    if (value == Value()) return;
    const auto [source, is_first] = sources_.emplace(&option, server_);
    if (!is_first && option != value) {
      status_.Update(InvalidArgument(
          absl::StrCat("the URLs of ", source->second, " and ", server_, " set `", name,
                       "` differently, but a client has one value for all its servers")));
    }
    option = value;
  }

  // Replacing a file would change whom the client trusts, or as whom it logs in.
  void SetFile(const char* name, const std::string& file, std::string& option) {
    if (!file.empty() && !option.empty() && option != file && !sources_.contains(&option)) {
      status_.Update(InvalidArgument(absl::StrCat(
          "the URL of ", server_, " names the file \"", Printable(file), "\", but the TLS option `",
          name, "` names \"", Printable(option), "\": keep only one of them")));
    }
    Set(name, file, option);
  }

  const UrlOptions& options_;
  std::string server_;                          // Of the URL that is being added.
  std::map<const void*, std::string> sources_;  // For each option, the server whose URL set it.
  absl::Status status_;
};

}  // namespace

absl::Status CheckClientName(const std::string& name) {
  const auto is_plain = [](char c) { return c > ' ' && c <= '~'; };
  if (std::ranges::all_of(name, is_plain)) return absl::OkStatus();
  return InvalidArgument("client_name \"" + Printable(name) +
                         "\" has a space, or another character that is no printable ASCII");
}

absl::Status CheckRedisOptions(RedisOptions& options) {
  absl::Status status = ReadUrlSettings(options);
  if (status.ok()) status = CheckNumbers(options);
  if (status.ok()) status = CheckClientName(options.client_name);
  if (status.ok() && options.sentinel) status = CheckSentinel(options);
  if (status.ok() && !options.cluster.empty()) status = CheckCluster(options);
  if (status.ok()) status = ReadServer(options);
  if (!status.ok() || !HasCertificates(options.tls) || UsesTls(options)) return status;
  return NoTlsError("`RedisOptions::tls` has certificates or a server name");
}

void CompleteEndpoint(const Endpoint& from, Endpoint& to) {
  to.tls = to.tls || from.tls;
  if (!to.password.empty()) return;
  if (to.username.empty()) to.username = from.username;
  to.password = from.password;
}

absl::Status CheckSocketHasNoTls(const Endpoint& server) {
  if (!server.tls || server.unix_socket.empty()) return absl::OkStatus();
  return InvalidArgument("`tls` does not apply to a unix socket",
                         {"Remove `tls`, or name the server by its host and port"});
}

bool UsesTls(std::span<const std::string> urls) {
  return std::ranges::any_of(urls, [](const std::string& url) {
    const absl::StatusOr<Endpoint> server = ParseUrl(url);
    return !server.ok() || server->tls;
  });
}

bool UsesTls(const SentinelGroup& group) { return group.tls || UsesTls(group.sentinels); }

bool UsesTls(const RedisOptions& options) {
  if (options.sentinel) return UsesTls(*options.sentinel);
  if (options.server.tls) return true;
  return options.url.empty() ? UsesTls(options.cluster) : UsesTls(std::span(&options.url, 1));
}

bool HasCertificates(const TlsOptions& tls) {
  return !tls.ca_file.empty() || !tls.ca.empty() || !tls.certificate_file.empty() ||
         !tls.certificate.empty() || !tls.key_file.empty() || !tls.key.empty() ||
         !tls.server_name.empty();
}

void DropUnusedCertificates(RedisOptions& options) {
  if (UsesTls(options)) return;
  options.tls = {.unsafe_skip_verification = options.tls.unsafe_skip_verification};
}

absl::Status NoTlsError(std::string_view request) {
  return InvalidArgument(
      std::string(request) +
          ", but no server uses TLS, so passwords and data would be sent in plain text",
      {"To use TLS, start the server's URL with rediss://, or set `tls` to true beside its host",
       "To connect without TLS, remove that setting"});
}

absl::Status ApplyUrlSettings(std::span<const std::string> urls, std::span<SentinelGroup> groups,
                              const UrlOptions& options) {
  UrlSettingsMerge merge(options);
  for (const std::string& url : urls) merge.Add(url, options.tls);
  for (SentinelGroup& group : groups) {
    TlsOptions& tls = group.sentinel_tls ? *group.sentinel_tls : options.tls;
    for (const std::string& url : group.sentinels) merge.Add(url, tls);
  }
  return merge.status();
}

}  // namespace holdfast::core

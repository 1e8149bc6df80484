#include "redis/core/limits.h"

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "absl/strings/str_cat.h"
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
  const auto endpoint = ParseUrl(options.url.empty() ? FormatUrl(options.server) : options.url);
  if (endpoint.ok()) options.server = *endpoint;
  return endpoint.status();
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
  if (std::all_of(name.begin(), name.end(), is_plain)) return absl::OkStatus();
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
  return status;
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

// Checks the options of a Redis client, and applies the settings in its URLs to them.
#ifndef HOLDFAST_REDIS_CORE_LIMITS_H_
#define HOLDFAST_REDIS_CORE_LIMITS_H_

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "holdfast/redis_options.h"
#include "holdfast/sentinel.h"
#include "holdfast/tls.h"

namespace holdfast::core {

inline constexpr std::size_t kMaxClusterRoots = 100;
inline constexpr int kMaxDatabase = 1'000'000;

absl::Status CheckClientName(const std::string& name);

// Merges `url` into `server`, applies the settings of all URLs, and checks the options without
// reading any file. kInvalidArgument names the wrong option.
absl::Status CheckRedisOptions(RedisOptions& options);

// Gives `to` the credentials of `from` unless it has a password, and TLS if `from` uses it.
void CompleteEndpoint(const Endpoint& from, Endpoint& to);

// Errors: kInvalidArgument if `server` is a unix socket with TLS, which its URL cannot express.
absl::Status CheckSocketHasNoTls(const Endpoint& server);

// Whether a server or a Sentinel uses TLS. An invalid URL counts, because its own error is the
// better explanation.
bool UsesTls(std::span<const std::string> urls);
bool UsesTls(const SentinelGroup& group);
bool UsesTls(const RedisOptions& options);

// Whether `tls` has a CA, a client certificate or key, or the name in a server's certificate. A
// user who sets one of these expects TLS. That does not follow from skipping the verification.
bool HasCertificates(const TlsOptions& tls);

// Removes the certificates if no server uses TLS. This is for options that have inherited them.
void DropUnusedCertificates(RedisOptions& options);

// Returns the error for a setting that asks for TLS, although no server uses it. `request` is the
// first clause of the message, as in "`tls` is set".
absl::Status NoTlsError(std::string_view request);

// The options that URLs can set, which the lock client and the Redis client both have.
struct UrlOptions {
  template <class Options>
  explicit UrlOptions(Options& options)
      : client_name(options.client_name),
        connect_timeout(options.connect_timeout),
        command_timeout(options.command_timeout),
        tls(options.tls) {}

  std::string& client_name;
  milliseconds& connect_timeout;
  milliseconds& command_timeout;
  TlsOptions& tls;
};

// Replaces options by the settings of `urls` and of the groups' Sentinels. The files of a Sentinel
// go to `sentinel_tls` if its group has that. Skips invalid URLs, which the caller reports.
// Errors: kInvalidArgument if two URLs differ, or if the options name another TLS file.
absl::Status ApplyUrlSettings(std::span<const std::string> urls, std::span<SentinelGroup> groups,
                              const UrlOptions& options);

}  // namespace holdfast::core

#endif  // HOLDFAST_REDIS_CORE_LIMITS_H_

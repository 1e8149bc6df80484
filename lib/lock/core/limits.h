// Validates the names and options of locks and clients. Each check returns an error that names what
// is invalid.
#ifndef HOLDFAST_LOCK_CORE_LIMITS_H_
#define HOLDFAST_LOCK_CORE_LIMITS_H_

#include <cstddef>
#include <span>
#include <string>
#include <string_view>

#include "absl/status/status.h"
#include "base/time.h"
#include "holdfast/detail/ttl.h"
#include "holdfast/options.h"

namespace holdfast::core {

inline constexpr std::size_t kMaxNameBytes = 1024;
inline constexpr std::size_t kMaxNames = 256;  // How many locks one call may acquire together.
inline constexpr std::size_t kMaxMembershipBytes = 512;  // Limits ClientOptions::membership.
inline constexpr std::size_t kMaxOwnerBytes = 256;
inline constexpr std::size_t kMaxLabelBytes = 100;
inline constexpr std::size_t kMaxOutcomeBytes = 64;  // Limits the text on how a job ended.
inline constexpr std::size_t kNonceDigits = 32;      // The length of an attempt's random ID.
inline constexpr milliseconds kMinTtl = detail::kShortestTtl;
// A node refuses scheduled times that are this far behind its clock. fire.lua has the same limit.
inline constexpr milliseconds kMaxScheduledTimeAge = std::chrono::hours(31 * 24);
inline constexpr int kMaxRecoveries = 10;  // Limits Firing::recoveries.

// The nonce of a lock with `keep_for` begins with these digits, so that anybody who sees the lock
// or its release token knows that it is kept (K2). The scripts know them too.
inline constexpr std::string_view kKeptNonceMark = "e71c4e97";
inline bool IsTokenOfKeptLock(std::string_view token) { return token.starts_with(kKeptNonceMark); }

// Begins the name of the lock that a worker holds while it uses a release token (T1).
inline constexpr std::string_view kTakeoverLockPrefix = "holdfast:takeover:";

// Returns the outcome of a job as nodes can store it: truncated, and with spaces instead of colons
// and control characters.
std::string StorableOutcome(std::string_view how);

absl::Status CheckName(std::string_view name);
absl::Status CheckNames(std::span<const std::string> names);
absl::Status CheckToken(std::string_view token);  // Checks the format of a release token.
absl::Status CheckTtl(milliseconds ttl, milliseconds max_ttl,
                      SettingStyle style = SettingStyle::kMembers);
absl::Status CheckPermits(int max_holders, SettingStyle style = SettingStyle::kMembers);
// Checks `options.max_hold`, the longest time for which a lock is extended automatically.
absl::Status CheckMaxHold(const AcquireOptions& options, SettingStyle style);
// Checks the option `recoveries` of a job, as far as it does not depend on the scheduled time.
absl::Status CheckRecoveries(int recoveries, Overlap overlap);
// Checks that a job or a permit has only one name.
absl::Status CheckNameCount(std::size_t names, const AcquireOptions& options, SettingStyle style);
absl::Status CheckAcquire(const AcquireOptions& options, milliseconds max_ttl,
                          SettingStyle style = SettingStyle::kMembers);
// Checks the options with which a lock is taken over by its release token.
absl::Status CheckTakeOver(const AcquireOptions& options, milliseconds max_ttl, SettingStyle style);
// Checks that `min_ttl` is within `max_ttl`. Part of CheckClient.
absl::Status CheckMinTtl(const ClientOptions& options, SettingStyle style);

// Checks that no URL has `disposable=true`, unless it names the only server. Part of CheckClient.
absl::Status CheckDisposable(const ClientOptions& options);

// Whether a lock server or one of its Sentinels uses TLS. An invalid URL counts.
bool LocksUseTls(const ClientOptions& options);
// Whether `options` names servers, for locks or for the cache, and none of them uses TLS.
bool NamesOnlyPlainServers(const ClientOptions& options);

// Checks that a server uses TLS if `options.tls` has certificates. Options that name no server yet
// are valid. Not part of CheckClient, because it needs the nodes that a filter leaves out, too.
absl::Status CheckCertificatesAreUsed(const ClientOptions& options);

// Checks all options except the URLs, which are checked when they are parsed.
absl::Status CheckClient(const ClientOptions& options);

// Returns the number of servers, clusters and Sentinel groups that `options` lists.
std::size_t CountListedVoters(const ClientOptions& options);
// Whether `options` lists one Redis Cluster and nothing else. A few fixed hash slots of that
// cluster then act as the voting nodes.
bool IsOneCluster(const ClientOptions& options);

// Overwrites options with the settings in the query strings of their URLs (redis/core/limits.h).
absl::Status ApplyUrlQuerySettings(ClientOptions& options);

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_LIMITS_H_

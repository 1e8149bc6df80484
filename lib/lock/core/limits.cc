#include "lock/core/limits.h"

#include <algorithm>
#include <string>
#include <vector>

#include "base/remedies.h"
#include "base/status.h"
#include "base/text.h"
#include "lock/core/admission/quorum.h"
#include "lock/core/connections/seats.h"
#include "lock/core/connections/server_info.h"
#include "lock/core/messages/setting_names.h"
#include "lock/core/share.h"
#include "redis/core/limits.h"
#include "redis/core/sentinel.h"

namespace holdfast::core {
namespace {

bool IsControl(char c) { return static_cast<unsigned char>(c) < ' ' || c == '\x7f'; }

absl::Status CheckText(const std::string& what, std::string_view text, std::size_t limit) {
  if (text.size() > limit) {
    return InvalidArgument(what + " of " + std::to_string(text.size()) + " bytes; at most " +
                           std::to_string(limit) + " are allowed");
  }
  if (std::ranges::any_of(text, IsControl)) {
    return InvalidArgument(what + " \"" + Printable(text) + "\" has a control character");
  }
  return absl::OkStatus();
}

absl::Status CheckScheduledRun(const Firing& firing) {
  if (firing.instant.time_since_epoch().count() <= 0) {
    return InvalidArgument("the instant of the job is missing, or before 1970");
  }
  if (firing.instant.was_rounded() && firing.apart == milliseconds(0)) {
    return InvalidArgument(
        "`instant` is not a whole millisecond; a time that is read from the clock differs on each "
        "host, so each would run the job",
        {"Pass the run's scheduled time, such as std::chrono::floor<std::chrono::hours>(now)",
         "If each host has its own timer, set `apart` to how much their start times may differ"});
  }
  if (firing.catch_up_to && *firing.catch_up_to < firing.instant) {
    return InvalidArgument("catch_up_to is earlier than the instant of the job");
  }
  RETURN_IF_ERROR(CheckRecoveries(firing.recoveries, firing.overlap));
  // The recoveries of a run take the milliseconds after its time, which no other run may need.
  constexpr milliseconds kShortestWindowForRecovery{100};
  const bool is_whole_second = firing.instant.time_since_epoch().count() % 1'000 == 0;
  if (firing.recoveries > 0 && !is_whole_second && firing.apart < kShortestWindowForRecovery) {
    return InvalidArgument(
        "with `recoveries`, the scheduled time must be a whole second, unless starts that are up "
        "to 100 ms apart count as the same run",
        {"Round the scheduled time down to a second, in the same way on all hosts"});
  }
  return CheckRange("apart", firing.apart, milliseconds(0), std::chrono::hours(24 * 366));
}

// Checks the options of a read lock or a semaphore's permit.
absl::Status CheckSharedLockOptions(const AcquireOptions& options, SettingStyle style) {
  const std::string max_holders = kMaxHoldersOption.ForStyle(style);
  if (options.firing) {
    return InvalidArgument(
        "a job runs only once for each scheduled time, so it cannot use shared or " + max_holders);
  }
  if (options.shared && options.max_holders != 0) {
    return InvalidArgument("shared and " + max_holders + " cannot be used together",
                           {"Use shared for any number of readers, or " + max_holders +
                            " for a limited number of holders"});
  }
  return options.shared ? absl::OkStatus() : CheckPermits(options.max_holders, style);
}

absl::Status CheckKeepFor(const AcquireOptions& options, SettingStyle style) {
  const std::string name = kKeepForOption.ForStyle(style);
  if (options.firing) {
    return InvalidArgument(name + " is not for jobs, whose run records already prevent a repeat");
  }
  if (options.shared || options.max_holders != 0) {
    return InvalidArgument(name + " is for exclusive locks, not for readers or permits");
  }
  return CheckRange(name, options.keep_for, kMinTtl, kMaxKeepFor);
}

// Checks the options for a single Redis Cluster. `seats` is the number of hash slots that vote on a
// lock, and `groups` is the number of such sets of slots.
absl::Status CheckSeats(const ClientOptions& options) {
  RETURN_IF_ERROR(CheckNumber("seats", options.seats, 1, kMaxSeats));
  RETURN_IF_ERROR(CheckNumber("groups", options.groups, 1, kMaxSeatGroups));
  if (IsOneCluster(options)) return absl::OkStatus();
  const ClientOptions defaults;
  if (options.seats == defaults.seats && options.groups == defaults.groups) return absl::OkStatus();
  return InvalidArgument(
      std::string(options.seats == defaults.seats ? "groups" : "seats") +
      " can only be set for a single cluster without other nodes, because otherwise each node and "
      "each cluster has one vote");
}

absl::Status CheckClusters(const ClientOptions& options) {
  for (std::size_t i = 0; i < options.clusters.size(); ++i) {
    const std::size_t roots = options.clusters[i].size();
    if (roots >= 1 && roots <= kMaxClusterRoots) continue;
    return InvalidArgument("clusters: number " + std::to_string(i + 1) + " has " +
                           std::to_string(roots) + " URLs of its nodes; there must be 1 to " +
                           std::to_string(kMaxClusterRoots));
  }
  RETURN_IF_ERROR(CheckSeats(options));
  return CheckRange("cluster_node_timeout", options.cluster_node_timeout, milliseconds(0),
                    std::chrono::minutes(10));
}

std::string VoterCountText(const ClientOptions& options, std::size_t count) {
  const char* what = " nodes and clusters";
  if (options.clusters.empty()) what = " nodes";
  if (!options.sentinel_groups.empty()) what = " voters";
  if (IsOneCluster(options)) what = " seats";
  return std::to_string(count) + what;
}

// Checks the servers, clusters and Sentinel groups that `options` lists, and their number.
absl::Status CheckVoters(const ClientOptions& options) {
  if (CountListedVoters(options) == 0) {
    return InvalidArgument(
        "no servers given",
        {"List their URLs in `nodes`",
         "Or set HOLDFAST_NODES=redis://HOST, and open the client without a configuration"});
  }
  absl::Status status = CheckClusters(options);
  for (const SentinelGroup& group : options.sentinel_groups) {
    status.Update(CheckSentinelGroup(group).status());
  }
  if (!status.ok()) return status;
  const std::size_t count =
      IsOneCluster(options) ? static_cast<std::size_t>(options.seats) : CountListedVoters(options);
  if (count > kMaxNodes) {
    return InvalidArgument(VoterCountText(options, count) + "; at most " +
                           std::to_string(kMaxNodes) + " are allowed");
  }
  const int forgetful = options.tolerate_forgetful;
  if (forgetful < 0 || forgetful >= static_cast<int>(count)) {
    constexpr SettingName kName = {"tolerate_forgetful", "tolerateForgetful", "tolerateForgetful"};
    return InvalidArgument(kName.ForStyle(options.setting_style) + " of " +
                           std::to_string(forgetful) + " is not possible with " +
                           VoterCountText(options, count));
  }
  return absl::OkStatus();
}

}  // namespace

std::size_t CountListedVoters(const ClientOptions& options) {
  return options.nodes.size() + options.clusters.size() + options.sentinel_groups.size();
}

bool IsOneCluster(const ClientOptions& options) {
  return options.clusters.size() == 1 && CountListedVoters(options) == 1;
}

std::string StorableOutcome(std::string_view how) {
  std::string text(how.substr(0, kMaxOutcomeBytes));
  std::ranges::replace_if(text, [](char c) { return c == ':' || IsControl(c); }, ' ');
  return text;
}

absl::Status CheckName(std::string_view name) {
  if (name.empty()) return InvalidArgument("the lock's name is empty");
  if (name.size() <= kMaxNameBytes) return absl::OkStatus();
  return InvalidArgument("the lock's name \"" + Printable(name, 40) + "\" has " +
                         std::to_string(name.size()) + " bytes; at most " +
                         std::to_string(kMaxNameBytes) + " are allowed");
}

absl::Status CheckNames(std::span<const std::string> names) {
  if (names.empty()) return InvalidArgument("no lock name given");
  if (names.size() > kMaxNames) {
    return InvalidArgument(std::to_string(names.size()) + " names for one lock; at most " +
                           std::to_string(kMaxNames) + " are allowed");
  }
  for (const std::string& name : names) {
    RETURN_IF_ERROR(CheckName(name));
  }
  return absl::OkStatus();
}

absl::Status CheckToken(std::string_view token) {
  const auto is_hex = [](char c) { return (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f'); };
  const std::string_view nonce = token.substr(0, kNonceDigits);
  const bool has_nonce = nonce.size() == kNonceDigits && std::ranges::all_of(nonce, is_hex);
  if (has_nonce && ShareOfToken(token)) return absl::OkStatus();
  // The token is not shown, because it is a secret.
  return InvalidArgument(
      "the release token is malformed: it must have 32 lower-case hexadecimal digits, and for a "
      "reader or a permit also a hyphen and a number up to 1000",
      {"Pass the release token that you got with the lock, and not its fencing token"});
}

absl::Status CheckTtl(milliseconds ttl, milliseconds max_ttl, SettingStyle style) {
  const std::string name = kTtlOption.ForStyle(style);
  const absl::Status status = CheckRange(name, ttl, kMinTtl, max_ttl);
  if (status.ok() || ttl < kMinTtl) return status;
  return WithRemedies(
      status, {"Set a shorter " + name + ", even for long work, because " +
                   kAutoExtendSetting.ForStyle(style) + " holds the lock until it is released",
               "For a lock that outlives its process, use " + kKeepForOption.ForStyle(style),
               "Otherwise, raise " + kMaxTtlSetting.ForStyle(style) +
                   " in the configuration of all clients, and run `holdfast reconfigure`"});
}

absl::Status CheckPermits(int max_holders, SettingStyle style) {
  return CheckNumber(kMaxHoldersOption.ForStyle(style), max_holders, 1, kMaxPermits);
}

absl::Status CheckRecoveries(int recoveries, Overlap overlap) {
  RETURN_IF_ERROR(CheckNumber("recoveries", recoveries, 0, kMaxRecoveries));
  if (recoveries == 0 || overlap != Overlap::kAllow) return absl::OkStatus();
  return InvalidArgument(
      "`recoveries` cannot be used if runs may overlap, because such a run holds no lock, so "
      "nobody can tell whether it was interrupted",
      {"Set `overlap` to skip or queue"});
}

absl::Status CheckMaxHold(const AcquireOptions& options, SettingStyle style) {
  if (options.max_hold == milliseconds(0)) return absl::OkStatus();
  const std::string name = kMaxHoldOption.ForStyle(style);
  if (!options.auto_extend) {
    return InvalidArgument(name + " limits automatic extension, which is turned off");
  }
  return CheckRange(name, options.max_hold, options.ttl, kWaitForever);
}

absl::Status CheckNameCount(std::size_t names, const AcquireOptions& options, SettingStyle style) {
  if (names <= 1) return absl::OkStatus();
  if (options.firing) return InvalidArgument("a job cannot have more than one lock name");
  if (options.max_holders <= 0) return absl::OkStatus();
  return InvalidArgument(
      kMaxHoldersOption.ForStyle(style) + " cannot be used with more than one lock name",
      {"Acquire each name by itself"});
}

absl::Status CheckAcquire(const AcquireOptions& options, milliseconds max_ttl, SettingStyle style) {
  const milliseconds hour = std::chrono::hours(1);
  RETURN_IF_ERROR(CheckTtl(options.ttl, max_ttl, style));
  RETURN_IF_ERROR(CheckRange("wait", options.wait, milliseconds(0), kWaitForever));
  RETURN_IF_ERROR(CheckRange("retry_delay", options.retry_delay, milliseconds(1), hour));
  RETURN_IF_ERROR(CheckRange("retry_jitter", options.retry_jitter, milliseconds(0), hour));
  if (options.max_attempts < 0) {
    return InvalidArgument("max_attempts of " + std::to_string(options.max_attempts) +
                           " is negative");
  }
  if (options.shared || options.max_holders != 0) {
    RETURN_IF_ERROR(CheckSharedLockOptions(options, style));
  }
  if (options.firing) {
    RETURN_IF_ERROR(CheckScheduledRun(*options.firing));
  }
  if (options.keep_for.count() != 0) {
    RETURN_IF_ERROR(CheckKeepFor(options, style));
  }
  if (!options.owner.empty()) {
    RETURN_IF_ERROR(CheckText("owner", options.owner, kMaxOwnerBytes));
  }
  return CheckMaxHold(options, style);
}

absl::Status CheckTakeOver(const AcquireOptions& options, milliseconds max_ttl,
                           SettingStyle style) {
  if (options.keep_for.count() != 0) {
    return InvalidArgument(
        kKeepForOption.ForStyle(style) +
        " is only for a new lock, because a lock that is taken over already has its kept time");
  }
  if (options.shared || options.max_holders != 0 || options.firing) {
    return InvalidArgument(
        "a lock that is taken over cannot have a mode or a job, because its release token "
        "determines its kind");
  }
  return CheckAcquire(options, max_ttl, style);
}

absl::Status ApplyUrlQuerySettings(ClientOptions& options) {
  std::vector<std::string> urls = options.nodes;
  for (const auto& roots : options.clusters) urls.append_range(roots);
  return ApplyUrlSettings(urls, options.sentinel_groups, UrlOptions(options));
}

absl::Status CheckDisposable(const ClientOptions& options) {
  if (options.nodes.size() == 1 && CountListedVoters(options) == 1) return absl::OkStatus();
  std::vector<std::string> urls = options.nodes;
  for (const auto& roots : options.clusters) urls.append_range(roots);
  for (const SentinelGroup& group : options.sentinel_groups) urls.append_range(group.sentinels);
  for (const std::string& url : urls) {
    const absl::StatusOr<Endpoint> server = ParseUrl(url);
    if (!server.ok() || !server->settings.disposable) continue;
    return InvalidArgument(
        "the URL of " + server->name() +
            " has disposable=true, which is only for one independent server, not "
            "for several, a cluster or Sentinel",
        {"Remove the parameter"});
  }
  return absl::OkStatus();
}

absl::Status CheckMinTtl(const ClientOptions& options, SettingStyle style) {
  const std::string name = kMinTtlSetting.ForStyle(style);
  if (options.min_ttl.count() < 0) return InvalidArgument(name + " is negative");
  if (options.min_ttl <= options.max_ttl) return absl::OkStatus();
  const std::string limit = kMaxTtlSetting.ForStyle(style);
  return InvalidArgument(
      name + " of " + FormatDuration(options.min_ttl) + " exceeds " + limit + " of " +
          FormatDuration(options.max_ttl),
      {"Lower " + name,
       "Otherwise, raise " + limit +
           " in the configuration of all clients, and run `holdfast reconfigure`"});
}

bool LocksUseTls(const ClientOptions& options) {
  const auto uses_tls = [](const auto& servers) { return UsesTls(servers); };
  return UsesTls(options.nodes) || std::ranges::any_of(options.clusters, uses_tls) ||
         std::ranges::any_of(options.sentinel_groups, uses_tls);
}

bool NamesOnlyPlainServers(const ClientOptions& options) {
  if (LocksUseTls(options)) return false;
  return options.cache ? !UsesTls(*options.cache) : CountListedVoters(options) > 0;
}

absl::Status CheckCertificatesAreUsed(const ClientOptions& options) {
  if (!HasCertificates(options.tls) || !NamesOnlyPlainServers(options)) return absl::OkStatus();
  return NoTlsError("a certificate or a server name is set");
}

absl::Status CheckClient(const ClientOptions& options) {
  const milliseconds hour = std::chrono::hours(1);
  RETURN_IF_ERROR(CheckVoters(options));
  RETURN_IF_ERROR(CheckDisposable(options));
  RETURN_IF_ERROR(CheckText("owner", options.owner, kMaxOwnerBytes));
  RETURN_IF_ERROR(CheckText("label", options.label, kMaxLabelBytes));
  RETURN_IF_ERROR(CheckClientName(options.client_name));
  RETURN_IF_ERROR(CheckWarningNames(options.acknowledged_warnings));
  RETURN_IF_ERROR(CheckText("membership", options.membership, kMaxMembershipBytes));
  RETURN_IF_ERROR(CheckRange("max_ttl", options.max_ttl, kMinTtl, 24 * hour));
  RETURN_IF_ERROR(CheckMinTtl(options, options.setting_style));
  RETURN_IF_ERROR(CheckRange("connect_timeout", options.connect_timeout, milliseconds(1), hour));
  RETURN_IF_ERROR(CheckRange("command_timeout", options.command_timeout, milliseconds(1), hour));
  // Both comparisons are false for NaN, so it is refused, too.
  const bool is_drift_valid = options.drift_factor >= 0 && options.drift_factor <= 0.5;
  if (!is_drift_valid) {
    return InvalidArgument("drift_factor of " + std::to_string(options.drift_factor) +
                           " is not between 0 and 0.5");
  }
  if (options.key_prefix.size() > kMaxNameBytes) {
    return InvalidArgument("key_prefix of more than " + std::to_string(kMaxNameBytes) + " bytes");
  }
  return absl::OkStatus();
}

}  // namespace holdfast::core

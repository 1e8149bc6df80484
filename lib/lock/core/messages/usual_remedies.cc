#include "lock/core/messages/usual_remedies.h"

#include <string>

#include "base/remedies.h"
#include "lock/core/messages/setting_names.h"

namespace holdfast::core {
namespace {

// The permissions for exclusive locks and jobs in database 0, with the default key prefix.
constexpr char kBasicAclRules[] =
    "~lock:* ~holdfast:* +ping +time +info +config|get +script|load +evalsha +eval "
    "+set +get +mget +del +pttl +pexpire +type +hget +hmget +hset +scan +exists +getrange "
    "+setrange";

Remedies RemediesForCause(NodeCause cause, SettingStyle style) {
  switch (cause) {
    case NodeCause::kReplica:
      return {"Use the address of the master instead of its replica"};
    case NodeCause::kNotRedis:
      return {"Check the host and the port in the URL"};
    case NodeCause::kNotSetUp:
      return {"Run `holdfast init` with the complete list of servers",
              "Add --new-installation only if no client has ever used any of them"};
    case NodeCause::kNeedsPassword:
      return {"Add the password to the server's URL, as in redis://:PASSWORD@HOST, or use " +
              kPasswordFileSetting.ForStyle(style)};
    case NodeCause::kOnlyUserName:
      return {"If the text before the @ is the password, write redis://:PASSWORD@HOST"};
    case NodeCause::kSentinelLogin:
      return {
          "Add the Sentinels' password to their URLs, as in redis://:PASSWORD@HOST:26379, or set "
          "`sentinelPassword` in the configuration",
          "If that password comes from a file or a command, check what it contains"};
    case NodeCause::kLacksPermission:
      return {std::string("Give the Redis user at least these ACL permissions: ") + kBasicAclRules,
              "Clusters, read locks, semaphores, other databases and other key prefixes need more: "
              "see docs/advanced/security.md"};
    case NodeCause::kOutOfMemory:
      return {"Free some memory on the server, or raise its maxmemory",
              "If a cache has filled the server, give the cache's keys a TTL, and set "
              "maxmemory-policy volatile-lru"};
    case NodeCause::kTooFewReplicas:
      return {
          "Start the replicas that are down, because the master has fewer than its "
          "min-replicas-to-write requires",
          "If there was a failover, connect to the new master"};
    case NodeCause::kOtherMembers:
      return {"Use the same list of servers in all clients",
              "To change the list, or to replace it with a " + kMembershipSetting.ForStyle(style) +
                  " name, see `holdfast reconfigure --help`"};
    case NodeCause::kOtherSettings:
      return {"Give all clients the same settings, such as " + kMaxTtlSetting.ForStyle(style),
              "To change these settings on the servers, see `holdfast reconfigure --help`"};
    case NodeCause::kUnknownAuthority:
      return {"To trust the server's CA, add ?ssl_ca_certs=FILE to the URL, or set " +
                  kCaFileSetting.ForStyle(style),
              "If there is no CA file, as on Heroku, " + kSkipVerificationSetting.ForStyle(style) +
                  " accepts any server"};
    case NodeCause::kWrongCertificateName:
      return {"Use a host name from the certificate in the URL, or set it as " +
              kTlsServerNameSetting.ForStyle(style)};
    case NodeCause::kNeedsClientCertificate:
      return {"Set " + kClientCertificateSetting.ForStyle(style)};
    case NodeCause::kInvalidCertificate:
      return {"Replace that certificate, or check this host's clock"};
    case NodeCause::kOther:
    case NodeCause::kFirstWait:
    case NodeCause::kTrustedFailover:
    case NodeCause::kRestarted:
      break;
  }
  return {};
}

Remedies RemediesForProblem(const NodeProblem& problem, SettingStyle style) {
  if (problem.cause != NodeCause::kOther) return RemediesForCause(problem.cause, style);
  if (problem.is_unreachable) {
    return {"Check that the server is running, and that its address is correct"};
  }
  if (problem.vote == Vote::kNoAnswer) {
    return {"Check whether the server is overloaded or frozen, or a firewall drops its packets"};
  }
  if (problem.reason.starts_with("MISCONF")) {
    return {"See the server's log for why it cannot save its data. Usually its disk is full"};
  }
  if (problem.vote == Vote::kDenied) {
    return {"Check the user name and the password. In a URL, percent-encode special characters"};
  }
  return {};
}

}  // namespace

NodeProblem WithUsualRemedies(NodeProblem problem, SettingStyle style) {
  if (problem.remedies.empty()) problem.Advise(RemediesForProblem(problem, style));
  return problem;
}

}  // namespace holdfast::core

#include "lock/core/connections/handshake.h"

#include <algorithm>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

#include "absl/strings/str_split.h"
#include "base/text.h"
#include "lock/core/connections/refusals.h"
#include "lock/core/connections/seats.h"
#include "redis/core/auth.h"
#include "redis/core/errors.h"

namespace holdfast::core {
namespace {

// A server time after this one, in the year 5138, is rejected, because it could cause overflows.
constexpr std::int64_t kMaxUnixSeconds = 100'000'000'000;

// Durations in a server's settings are capped at this value, about 11 days, to avoid overflows.
constexpr std::int64_t kMaxSettingDurationMs = 1'000'000'000;

// The default min-replicas-max-lag of Redis, for servers that do not report theirs.
constexpr std::chrono::seconds kDefaultMaxReplicaLag{10};
// A master may accept writes for this much longer than min-replicas-max-lag, because it counts the
// lag in whole seconds, and checks it once per second.
constexpr std::chrono::seconds kLagCheckDelay{2};

// The tags that identify the replies to the handshake's commands.
struct HandshakeStep {
  enum : Tag {
    kAuth,
    kSelect,
    kTime,
    kInfo,
    kCommandStats,        // INFO commandstats
    kGetFsync,            // CONFIG GET *appendfsync*
    kGetMinReplicas,      // CONFIG GET min-replicas-*
    kGetReplicaLimits,    // CONFIG GET for each setting by which a master drops a replica.
    kGetIoThreads,        // CONFIG GET io-threads
    kGetNodeTimeout,      // CONFIG GET cluster-node-timeout
    kClusterSlots,        // CLUSTER SLOTS
    kSlotMigrations,      // CLUSTER INFO
    kTestScript,          // A script with keys in three hash slots.
    kCheckScriptsCached,  // EVALSHA of the script that is loaded last, to see if all are cached.
    kSetClientName,       // CLIENT SETNAME
    kLoadFirstScript,     // SCRIPT LOAD of the first of kHandshakeScripts. The others follow.
    kLoadLastScript = kLoadFirstScript + std::size(kHandshakeScripts) - 1
  };
};

// Whether an error reply to AUTH says that the server does not support this kind of login at all.
bool IsLoginUnsupported(std::string_view error) {
  return LacksCommand(error) || error.starts_with("ERR AUTH <password> called without") ||
         error.starts_with("ERR Client sent AUTH") || error.starts_with("ERR wrong number of");
}

// Whether the error may come from a Sentinel, which usually has no password, and knows neither
// SELECT nor TIME. The reply to INFO then shows whether the server is one.
bool MayBeSentinel(Tag tag, std::string_view error) {
  if (tag == HandshakeStep::kAuth) return error.starts_with("ERR AUTH <password> called without");
  return (tag == HandshakeStep::kSelect || tag == HandshakeStep::kTime) &&
         error.starts_with("ERR unknown command");
}

// Whether the handshake goes on if the server refuses this command. It then assumes the worst.
bool IsOptionalStep(Tag tag) {
  return tag >= HandshakeStep::kGetFsync && tag <= HandshakeStep::kCheckScriptsCached;
}

// Returns the script that the SCRIPT LOAD with this tag loads on the server with this `info`.
const Script& ScriptLoadedBy(Tag tag, const ServerInfo& info) {
  const Script& script = *kHandshakeScripts[tag - HandshakeStep::kLoadFirstScript];
  const bool needs_wrapper = info.may_evict_keys() && script.wrapped != nullptr;
  return needs_wrapper ? *script.wrapped : script;
}

// Sends a script that tests two things. If the server requires one hash slot, the answer is an
// error for which IsCrossSlot() is true. Any other error shows that scripts cannot use EXISTS.
// Redis 7 can be asked about that, which keeps a denial out of its ACL log. The three keys are in
// slots that are a third of the slot range apart, because some services only check whether the keys
// are on different servers.
void PushTestScript(Pipeline& pipeline, TimePoint deadline) {
  constexpr std::string_view kScript =
      "if redis.acl_check_cmd and not redis.acl_check_cmd('EXISTS', KEYS[1]) then "
      "return {err = 'ERR denied'} end return redis.pcall('EXISTS', KEYS[1])";
  std::string keys[kWitnessCount];
  for (int i = 0; i < kWitnessCount; ++i) keys[i] = "holdfast:" + std::string(kWitnessTags[i]);
  PushCommand(pipeline, HandshakeStep::kTestScript, deadline,
              {"EVAL", kScript, "3", keys[0], keys[1], keys[2]});
}

// Returns the value of `name` in a reply to CONFIG GET, or an empty text.
std::string_view ConfigValue(ReplyView reply, std::string_view name) {
  for (std::size_t i = 0; i + 1 < reply.size(); i += 2) {
    if (reply.at(i).text() == name) return reply.at(i + 1).text();
  }
  return {};
}

}  // namespace

// Redis and most services answer CROSSSLOT; other proxies only say "keys must be in same slot".
bool IsCrossSlot(std::string_view error_reply) {
  return error_reply.starts_with("CROSSSLOT") || error_reply.contains("same slot");
}

void Handshake::Start(const Endpoint& endpoint, std::string_view client_name, bool is_seat,
                      Pipeline& pipeline, TimePoint now, TimePoint deadline) {
  started_at_ = now;
  deadline_ = deadline;
  has_user_without_password_ = HasOnlyUser(endpoint);
  PushAuth(pipeline, HandshakeStep::kAuth, endpoint, deadline);
  PushName(pipeline, HandshakeStep::kSetClientName, client_name, deadline);
  PushSelect(pipeline, HandshakeStep::kSelect, endpoint, deadline);
  PushCommand(pipeline, HandshakeStep::kTime, deadline, {"TIME"});
  PushCommand(pipeline, HandshakeStep::kInfo, deadline, {"INFO"});
  PushCommand(pipeline, HandshakeStep::kCommandStats, deadline, {"INFO", "commandstats"});
  PushCommand(pipeline, HandshakeStep::kGetFsync, deadline, {"CONFIG", "GET", "*appendfsync*"});
  PushCommand(pipeline, HandshakeStep::kGetMinReplicas, deadline,
              {"CONFIG", "GET", "min-replicas-*"});
  // Redis 6 takes only one name in each command.
  for (const char* name : {"repl-timeout", "tcp-keepalive", "client-output-buffer-limit"}) {
    PushCommand(pipeline, HandshakeStep::kGetReplicaLimits, deadline, {"CONFIG", "GET", name});
  }
  if (is_seat) {
    PushCommand(pipeline, HandshakeStep::kGetNodeTimeout, deadline,
                {"CONFIG", "GET", "cluster-node-timeout"});
  } else {
    PushCommand(pipeline, HandshakeStep::kGetIoThreads, deadline, {"CONFIG", "GET", "io-threads"});
    PushTestScript(pipeline, deadline);
  }
  if (cluster_check_) {
    ClusterCheck::Ask(pipeline, HandshakeStep::kClusterSlots, deadline);
  } else {
    AskForScripts(pipeline);
  }
}

void Handshake::AskForScripts(Pipeline& pipeline) const {
  PushCommand(pipeline, HandshakeStep::kCheckScriptsCached, deadline_,
              {"EVALSHA", kReceiptScript.sha1, "0"});
}

Handshake::State Handshake::OnReply(Tag tag, ReplyView reply, Pipeline& pipeline) {
  if (state_ != State::kUnderWay) return state_;
  // A server that is still loading its data has answered INFO with values that will not last.
  if (reply.is_error() && (!IsOptionalStep(tag) || reply.text().starts_with("LOADING"))) {
    // Later errors may only be consequences of the first one.
    if (!first_error_) first_error_ = ProblemOfStep(tag, reply.text());
    if (!MayBeSentinel(tag, reply.text())) Fail(*first_error_);
    return state_;
  }
  ReadReply(tag, reply);
  if (state_ != State::kUnderWay) return state_;
  if (tag == HandshakeStep::kClusterSlots) {
    if (result_.info.replicas > result_.info.listed_replicas) {
      PushCommand(pipeline, HandshakeStep::kSlotMigrations, deadline_, {"CLUSTER", "INFO"});
    }
    AskForScripts(pipeline);
  }
  const Tag last_step =
      has_scripts_ ? HandshakeStep::kCheckScriptsCached : HandshakeStep::kLoadLastScript;
  if (tag == last_step) {
    state_ = State::kDone;
  } else if (tag == HandshakeStep::kCheckScriptsCached) {
    for (Tag load = HandshakeStep::kLoadFirstScript; load <= HandshakeStep::kLoadLastScript;
         ++load) {
      const Script& script = ScriptLoadedBy(load, result_.info);
      PushCommand(pipeline, load, deadline_, {"SCRIPT", "LOAD", script.Text()});
    }
  }
  return state_;
}

NodeProblem Handshake::ProblemOfStep(Tag tag, std::string_view error) const {
  NodeProblem problem = tag == HandshakeStep::kAuth
                            ? AuthProblemOf(error, has_user_without_password_)
                            : ProblemOf(error);
  if (problem.vote != Vote::kError) return problem;
  if (tag == HandshakeStep::kAuth) {
    if (IsLoginUnsupported(error)) problem.vote = Vote::kRefused;
    return problem;
  }
  if (!LacksCommand(error)) return problem;
  if (tag == HandshakeStep::kSelect) {
    return AdvisedProblem(Vote::kRefused, "it does not have this database: " + problem.reason,
                          {"Use another database number in the URL, such as 0"});
  }
  if (tag == HandshakeStep::kSetClientName) {
    return AdvisedProblem(Vote::kRefused, "it cannot name connections: " + problem.reason,
                          {"Remove the client name"});
  }
  return MissingCommandProblem(error, /*script=*/nullptr);
}

void Handshake::ReadReply(Tag tag, ReplyView reply) {
  if (tag == HandshakeStep::kTime) {
    ReadTime(reply);
  } else if (tag == HandshakeStep::kInfo || tag == HandshakeStep::kCommandStats) {
    ReadInfo(reply);
    FailOnSentinelOrDeferredError();
  } else if (tag == HandshakeStep::kGetFsync) {
    ReadFsyncSettings(reply);
  } else if (tag == HandshakeStep::kGetMinReplicas) {
    ReadMinReplicas(reply);
  } else if (tag == HandshakeStep::kGetReplicaLimits) {
    ReadReplicaLimits(reply);
  } else if (tag == HandshakeStep::kGetIoThreads) {
    ReadIoThreads(reply);
  } else if (tag == HandshakeStep::kGetNodeTimeout) {
    ReadClusterNodeTimeout(reply);
  } else if (tag == HandshakeStep::kClusterSlots) {
    ReadClusterSlots(reply);
  } else if (tag == HandshakeStep::kSlotMigrations) {
    // Redis 8 counts the connections of its one migration as replicas, and does not list them.
    const bool migrates = reply.text().contains("cluster_slot_migration_active_tasks:1");
    if (migrates) result_.info.replicas = result_.info.listed_replicas;
  } else if (tag == HandshakeStep::kTestScript) {
    result_.needs_one_slot = reply.is_error() && IsCrossSlot(reply.text());
    result_.denies_exists = reply.is_error();
  } else if (tag == HandshakeStep::kCheckScriptsCached) {
    has_scripts_ = reply.integer() == 1;
  } else if (tag >= HandshakeStep::kLoadFirstScript &&
             reply.text() != ScriptLoadedBy(tag, result_.info).sha1) {
    Fail({Vote::kError, "not a Redis server: it does not know its scripts by their SHA-1",
          NodeCause::kNotRedis});
  }
}

// A server that does not call fsync while a child process rewrites its files may forget writes that
// it has acknowledged.
void Handshake::ReadFsyncSettings(ReplyView reply) {
  result_.durable = result_.info.aof && ConfigValue(reply, "appendfsync") == "always" &&
                    ConfigValue(reply, "no-appendfsync-on-rewrite") == "no";
}

// Assumes Redis's default for min-replicas-max-lag if the server hides it or has set it to 0. With
// 0 the limit is off, so any value is only a guess.
void Handshake::ReadMinReplicas(ReplyView reply) {
  result_.min_replicas = ParseNumber<int>(ConfigValue(reply, "min-replicas-to-write"));
  const int lag_s = ParseNumber<int>(ConfigValue(reply, "min-replicas-max-lag")).value_or(0);
  const milliseconds lag = lag_s > 0 ? std::chrono::seconds(lag_s) : kDefaultMaxReplicaLag;
  result_.overlap = std::min(lag, milliseconds(kMaxSettingDurationMs)) + kLagCheckDelay;
}

// Reads whichever of these settings the reply has. They arrive in this order.
void Handshake::ReadReplicaLimits(ReplyView reply) {
  using std::chrono::seconds;
  const seconds timeout(ParseNumber<int>(ConfigValue(reply, "repl-timeout")).value_or(0));
  if (timeout > seconds(0)) result_.replica_timeout = timeout;
  // After this idle time, Linux sends three probes, a third of that time apart, and then gives up.
  const seconds idle(ParseNumber<int>(ConfigValue(reply, "tcp-keepalive")).value_or(0));
  if (idle > seconds(0)) {
    result_.replica_timeout =
        std::min(result_.replica_timeout, idle + 3 * std::max(idle / 3, seconds(1)));
  }
  // Each class of clients has a hard limit, a soft limit and a time. A limit of 0 is off.
  const std::vector<std::string> words =
      absl::StrSplit(ToAbsl(ConfigValue(reply, "client-output-buffer-limit")), ' ');
  for (std::size_t i = 0; i + 2 < words.size(); ++i) {
    if (words[i] != "slave" && words[i] != "replica") continue;
    const std::int64_t half_hard = ParseNumber<std::int64_t>(words[i + 1]).value_or(0) / 2;
    const std::int64_t soft = ParseNumber<std::int64_t>(words[i + 2]).value_or(0);
    const auto [lower, higher] = std::minmax(half_hard, soft);
    result_.replica_buffer_bytes = lower > 0 ? lower : higher;
  }
}

// If CONFIG GET does not show io-threads, the value from INFO stays.
void Handshake::ReadIoThreads(ReplyView reply) {
  ServerInfo& info = result_.info;
  if (ParseNumber<int>(ConfigValue(reply, "io-threads")).value_or(1) > 1) info.io_threads = true;
  result_.acknowledges_before_fsync =
      result_.durable && info.is_redis_8_or_later() && info.io_threads;
  if (result_.acknowledges_before_fsync) result_.durable = false;
}

void Handshake::ReadClusterNodeTimeout(ReplyView reply) {
  constexpr std::size_t kValueField = 1;  // CONFIG GET answers with the name and the value.
  const auto timeout_ms = ParseNumber<std::int64_t>(reply.at(kValueField).text()).value_or(0);
  result_.cluster_node_timeout =
      milliseconds(std::clamp<std::int64_t>(timeout_ms, 0, kMaxSettingDurationMs));
}

void Handshake::ReadClusterSlots(ReplyView reply) {
  const ClusterCheck::Result checked = cluster_check_->Check(reply);
  if (checked.problem) Fail(*checked.problem);
  result_.replicas_of_only_master = checked.replicas_of_only_master;
}

void Handshake::ReadInfo(ReplyView reply) {
  if (!ParseInfo(reply.text(), result_.info)) {
    Fail({Vote::kError, "not a Redis server: its reply to INFO is invalid", NodeCause::kNotRedis});
  }
}

void Handshake::FailOnSentinelOrDeferredError() {
  if (state_ == State::kFailed) return;
  if (result_.info.sentinel) {
    Fail(AdvisedProblem(
        Vote::kRefused, "it is a Sentinel, which stores no locks",
        {"List it with --sentinel and --sentinel-master, or as `sentinel` in the configuration "
         "(docs/advanced/servers.md, Sentinel)",
         "SENTINEL MASTERS lists the names of the masters"}));
  } else if (first_error_) {
    Fail(*first_error_);
  }
}

void Handshake::ReadTime(ReplyView reply) {
  const auto seconds = ParseNumber<std::int64_t>(reply.at(0).text());
  const auto micros = ParseNumber<std::int64_t>(reply.at(1).text());
  if (!seconds || !micros || *seconds < 0 || *seconds > kMaxUnixSeconds) {
    Fail({Vote::kError, "not a Redis server: its reply to TIME is invalid", NodeCause::kNotRedis});
    return;
  }
  result_.unix_ms = *seconds * 1000 + *micros / 1000;
  // The node read its clock after the request was sent, and adding 1 ms rounds its time up. So the
  // offset is never too small, and too large by at most the time that the request took.
  result_.clock_offset_ms = result_.unix_ms + 1 - FloorMs(started_at_);
}

void Handshake::Fail(NodeProblem problem) {
  state_ = State::kFailed;
  problem_ = std::move(problem);
}

}  // namespace holdfast::core

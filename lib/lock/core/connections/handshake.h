// The *handshake*: the commands that a new connection sends before it is used for locks. They log
// in, find out whether the server can be trusted to keep locks, and load the scripts.
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_HANDSHAKE_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_HANDSHAKE_H_

#include <algorithm>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/time.h"
#include "holdfast/endpoint.h"
#include "lock/core/connections/server_info.h"
#include "redis/core/auth.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"
#include "scripts/scripts.h"

namespace holdfast::core {

// Some services spread their keys over several servers behind one address, and require all keys of
// a script to be in one hash slot. On such a service, every client starts all its keys with this
// hash tag (docs/internals/failover.md, One slot).
inline constexpr std::string_view kOneSlotTag = "{holdfast}";

// Whether an error reply says that the keys of a script must all be in one hash slot.
bool IsCrossSlot(std::string_view error_reply);

// The default cluster-node-timeout of Redis, for servers that do not report theirs.
inline constexpr milliseconds kDefaultNodeTimeout{15'000};

// For how long a client uses the master of a Sentinel group after it has asked the Sentinels, and a
// majority has named that master (F8).
inline constexpr milliseconds kGroupLease{6'000};

// Returns the cluster-node-timeout to rely on. Either value is 0 if it is unknown. If they differ,
// the longer one is used, which can only cost time.
inline milliseconds NodeTimeout(milliseconds configured, milliseconds reported) {
  const milliseconds timeout = std::max(configured, reported);
  return timeout.count() > 0 ? timeout : kDefaultNodeTimeout;
}

// The scripts that the handshake loads. Loading them on demand would delay a node, which could then
// miss a lock that the others grant meanwhile. kReceiptScript does nothing, but its presence on a
// server is taken to show that all the others were loaded, so it must be last.
inline constexpr const Script* kHandshakeScripts[] = {
    &kWatchScript,      &kAdmitScript,    &kOpenScript,    &kAcquireScript,
    &kAcquireAllScript, &kFinaliseScript, &kReleaseScript, &kExtendScript,
    &kInspectScript,    &kWaitScript,     &kReceiptScript};

// The facts about a server that the handshake finds out.
struct HandshakeResult {
  // A cluster also lists a replica that is not connected.
  int replica_count() const { return std::max(info.replicas, replicas_of_only_master.value_or(0)); }

  // The node's Unix time minus this machine's clock, in milliseconds. The value is never too small,
  // and at most one round trip too large, so that deadlines are late rather than early.
  std::int64_t clock_offset_ms = 0;
  ServerInfo info = {};
  bool durable = false;         // The server persists each write, and so survives a restart.
  bool needs_one_slot = false;  // The server requires all keys of a script to be in one hash slot.
  std::string server = {};      // The server's host:port, which NodeConnection fills in.
  // The time after which a cluster declares a silent server dead, or 0 if that is not reported.
  milliseconds cluster_node_timeout{0};
  // The server would be durable, but its I/O threads acknowledge writes before their fsync.
  bool acknowledges_before_fsync = false;
  // The value of min-replicas-to-write, or nullopt if the server does not show its configuration.
  std::optional<int> min_replicas = {};
  // How long the server still accepts writes after losing its replicas, and so may overlap with a
  // new master (docs/internals/failover.md, F2). For a Sentinel group, this is the time of F8.
  milliseconds overlap{0};
  // What the Sentinels report about the server's group, if it has one. NodeConnection fills it in.
  std::optional<GroupView> group = {};
  std::int64_t unix_ms = 0;  // The node's time during the handshake.
  // Scripts may not run EXISTS, which is an optional ACL permission.
  // This is also assumed of a sharded service, which refuses the script that would find out.
  bool denies_exists = false;
  // Set if the server's cluster has only one master with slots: how many replicas it lists.
  std::optional<int> replicas_of_only_master = {};
  // If the host name has several IP addresses: one for each distinct master that they lead to.
  std::vector<std::string> master_addresses = {};
  std::vector<std::string> unchecked_addresses = {};  // As in NodeStatus.
  // The server may drop a replica that has been silent for this long, or is this many bytes behind
  // (F14). The defaults are those of Redis. A buffer of 0 has no limit.
  std::chrono::seconds replica_timeout{60};
  std::int64_t replica_buffer_bytes = 64 << 20;
  milliseconds overlap_by_address{0};  // In a group: the `overlap` of clients without Sentinels.
};

// Says that the node filter excludes the master of a seat. The client still connects to that server
// to read and open the seat's guard, but takes no locks there (F12).
struct Exclusion {
  std::string server;  // host:port
  std::string reason;  // For messages.

  friend bool operator==(const Exclusion&, const Exclusion&) = default;
};

// Sends AUTH, CLIENT SETNAME, SELECT, TIME, INFO and CONFIG GET in one round trip, and loads
// kHandshakeScripts in a second one if the server lacks them. Servers execute commands in order,
// and refuse all commands after a failed AUTH, so the first error is reported as the problem. The
// problem's `vote` is kRefused if the server can never hold locks.
//
// A server of a cluster must first pass the ClusterCheck, so its scripts need another round trip.
class Handshake {
 public:
  enum class State { kUnderWay, kDone, kFailed };

  Handshake() = default;
  explicit Handshake(std::shared_ptr<const ClusterCheck> cluster_check)
      : cluster_check_(std::move(cluster_check)) {}

  // Appends the commands to `pipeline`, with tags that only this class knows. `is_seat` says that
  // the node is a hash slot of a cluster, whose server is also asked for its cluster-node-timeout.
  void Start(const Endpoint& endpoint, std::string_view client_name, bool is_seat,
             Pipeline& pipeline, TimePoint now, TimePoint deadline);

  // Handles one reply, and returns the new state. May append further commands to `pipeline`.
  State OnReply(Tag tag, ReplyView reply, Pipeline& pipeline);

  State state() const { return state_; }
  // Why the handshake has failed.
  const NodeProblem& problem() const { return problem_; }

  // The result is complete in state kDone. In kFailed, it has the facts read before the failure.
  const HandshakeResult& result() const { return result_; }

 private:
  // Appends the command that looks for the scripts.
  void AskForScripts(Pipeline& pipeline) const;
  // Passes the reply to one of the functions below, which store their findings in `result_`.
  void ReadReply(Tag tag, ReplyView reply);
  void ReadTime(ReplyView reply);
  void ReadInfo(ReplyView reply);
  void ReadFsyncSettings(ReplyView reply);
  void ReadMinReplicas(ReplyView reply);
  void ReadReplicaLimits(ReplyView reply);
  void ReadIoThreads(ReplyView reply);
  void ReadClusterNodeTimeout(ReplyView reply);
  void ReadClusterSlots(ReplyView reply);
  // Called after INFO. Fails the handshake if the server is a Sentinel, or if an earlier command
  // has failed.
  void FailOnSentinelOrDeferredError();
  // Returns the problem to report if the command with this tag is answered with `error`.
  NodeProblem ProblemOfStep(Tag tag, std::string_view error) const;
  void Fail(NodeProblem problem);

  std::shared_ptr<const ClusterCheck> cluster_check_;
  State state_ = State::kUnderWay;
  TimePoint started_at_;
  TimePoint deadline_;
  bool has_scripts_ = false;                // The server's cache already has the kHandshakeScripts.
  bool has_user_without_password_ = false;  // The login has a user name, but no password.
  HandshakeResult result_;
  NodeProblem problem_;
  // The first error reply. If a Sentinel could have given it, the failure is deferred until INFO
  // has shown whether the server is one, so that the message can say so.
  std::optional<NodeProblem> first_error_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_HANDSHAKE_H_

// The commands on a new connection before it is used for locks.
#ifndef HOLDFAST_LOCK_CORE_NODES_HANDSHAKE_H_
#define HOLDFAST_LOCK_CORE_NODES_HANDSHAKE_H_

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "base/time.h"
#include "holdfast/endpoint.h"
#include "lock/core/nodes/server_info.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/auth.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"

namespace holdfast::core {

// Support for services that spread their keys over several servers behind one address, and want all
// keys of a script in one hash slot (docs/internals/failover.md, One slot).

// The hash tag of all keys on such a service. It is the same for all clients.
inline constexpr std::string_view kOneSlotTag = "{holdfast}";

// Whether an error reply says that the keys of a script are in too many slots.
bool IsCrossSlot(std::string_view error_reply);

// Sends a script that does nothing, with keys in three slots. Only an IsCrossSlot() error matters
// as an answer.
void AskForOneSlot(Pipeline& pipeline, Tag tag, TimePoint deadline);

// The default cluster-node-timeout of Redis, for servers that do not report theirs.
inline constexpr milliseconds kDefaultNodeTimeout{15'000};

// A node that lacks a script may miss a lock that the other nodes grant meanwhile. The receipt
// stands for the others, so it must be last.
inline constexpr const Script* kHandshakeScripts[] = {
    &kAdmitScript,   &kOpenScript,   &kAcquireScript, &kAcquireAllScript, &kFinaliseScript,
    &kReleaseScript, &kExtendScript, &kInspectScript, &kWaitScript,       &kReceiptScript};

// The facts about a server that the handshake finds out.
struct HandshakeResult {
  // The node's Unix time minus this machine's clock, in milliseconds. The value is never too small,
  // and at most one round trip too large, so that deadlines are late rather than early.
  std::int64_t clock_offset_ms = 0;
  ServerInfo info = {};
  bool durable = false;     // The server persists each write, and so survives a restart.
  bool one_slot = false;    // The server wants all keys of a script in one slot.
  std::string server = {};  // host:port; set by the connection.
  // The time after which a cluster takes a silent node for dead; 0 if the server does not report
  // it.
  milliseconds cluster_node_timeout{0};
  // The server would be durable, but its I/O threads acknowledge writes before their fsync.
  bool answers_early = false;
  // min-replicas-to-write; nullopt if the server does not show its configuration.
  std::optional<int> min_replicas = {};
  // How long the server goes on writing after its replicas have left it
  // (docs/internals/failover.md, F2).
  // 0 for a seat.
  milliseconds overlap{0};
  // Set by the connection if Sentinels have named the server.
  std::optional<GroupView> group = {};
  std::int64_t unix_ms = 0;  // The node's time during the handshake.
};

// The problem behind an error reply for which LacksCommand() is true.
NodeProblem LackOf(std::string_view error_reply);

// Sends AUTH, CLIENT SETNAME, SELECT, TIME, INFO, CONFIG GET and the marker in one round trip, and
// kHandshakeScripts in a second one if the server lacks them. Servers execute commands in order,
// and refuse all commands after a failed AUTH, so the first error is the cause. A server that can
// never hold locks is kRefused.
class Handshake {
 public:
  enum class State { kUnderWay, kDone, kFailed };

  Handshake() = default;
  // Only a client that takes no locks may leave the marker out, which shows that the server has
  // been used (rule 14).
  explicit Handshake(bool loads_marker) : loads_marker_(loads_marker) {}

  // Appends the commands to `pipeline`, with tags that only this class knows. A `seat` is on a
  // server of a cluster, which is also asked for its cluster-node-timeout.
  void Start(const Endpoint& endpoint, std::string_view client_name, bool seat, Pipeline& pipeline,
             TimePoint now, TimePoint deadline);

  // May append further commands to `pipeline`.
  State OnReply(Tag tag, ReplyView reply, Pipeline& pipeline);

  State state() const { return state_; }
  const NodeProblem& problem() const { return problem_; }

  // Valid after kDone. After kFailed it has the facts that were read until then.
  const HandshakeResult& result() const { return result_; }

 private:
  void Read(Tag tag, ReplyView reply);
  void ReadTime(ReplyView reply);
  void ReadInfo(ReplyView reply);
  void ReadFsync(ReplyView reply);
  void ReadMinReplicas(ReplyView reply);
  void ReadThreads(ReplyView reply);
  void ReadNodeTimeout(ReplyView reply);
  void CheckKind();
  NodeProblem ProblemAt(Tag tag, std::string_view error) const;
  void Fail(NodeProblem problem);

  bool loads_marker_ = true;
  State state_ = State::kUnderWay;
  TimePoint sent_;
  TimePoint deadline_;
  bool has_scripts_ = false;
  bool only_user_ = false;
  HandshakeResult result_;
  NodeProblem problem_;
  NodeProblem doubt_;  // An error that a Sentinel would answer, until INFO says what the server is.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_HANDSHAKE_H_

// NodeTable: what an engine knows of its nodes. It knows no lock.
// Owns: each node's connection state, subscription, clock offset and backlog; the admission, whose
//   requests it sends itself; the gate; the hints for fencing counters.
// Calls: Transport.
// Invariants: voters are connected. The gate never closes again.
#ifndef HOLDFAST_LOCK_CORE_NODES_NODE_TABLE_H_
#define HOLDFAST_LOCK_CORE_NODES_NODE_TABLE_H_

#include <algorithm>
#include <bitset>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/functional/any_invocable.h"
#include "base/time.h"
#include "holdfast/nodes.h"
#include "lock/core/nodes/admission.h"
#include "lock/core/nodes/backlog.h"
#include "lock/core/nodes/context.h"
#include "lock/core/nodes/quorum.h"
#include "redis/core/pipeline.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// Sends commands to the nodes, in one ordered stream for each node.
class Transport {
 public:
  // Sends `call`. The answer to each of `tags` is a call of Engine::OnNodeReply or OnNodeNoReply.
  // Returns false if the node cannot take the command, for example because it has too many
  // unanswered commands and this one is not `urgent`.
  virtual bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
                    TimePoint now) = 0;

  // Keeps the pauses between tries to connect to `node` short until `until`, because a caller waits
  // for the node.
  virtual void Hurry(int /*node*/, TimePoint /*until*/) {}

  // Subscribes to `channel` on `node`, instead of any other channel. The subscription outlasts
  // broken connections, but ends if the server refuses it. Until then, a repeated call has no
  // effect. On a cluster, the seat's hash tag precedes the channel. Reports to
  // Engine::OnListening() and Engine::OnNotification(), but not inside this call.
  virtual void Listen(int /*node*/, const std::string& /*channel*/) {}

 protected:
  ~Transport() = default;
};

// A node that is not connected votes "down" at once, which would make the first attempt of each
// client fail. So the first operations wait until one of these conditions is met, and then the gate
// stays open:
//   - the first try to connect has ended for all nodes, and those whose quarantine was over were
//     opened;
//   - a quorum is ready, and the other nodes had as much time again (20 to 200 ms);
//   - `longest` is over.
//
// Operations that are about the nodes themselves need an answer for each node. They wait until the
// first try has ended for all nodes, or until `longest` is over.
class Gate {
 public:
  Gate(int nodes, int quorum, TimePoint now, milliseconds longest)
      : nodes_(nodes),
        quorum_(quorum),
        started_(now),
        opens_at_(now + longest),
        all_settled_at_(now + longest) {}

  // The first try to connect to `node` has ended, and `ready` nodes may vote now.
  void Settle(int node, int ready, TimePoint now) {
    settled_.set(node);
    if (static_cast<int>(settled_.count()) == nodes_) {
      opens_at_ = std::min(opens_at_, now);
      all_settled_at_ = std::min(all_settled_at_, now);
    }
    if (ready < quorum_ || quorum_seen_) return;
    quorum_seen_ = true;
    const nanoseconds again =
        std::clamp<nanoseconds>(now - started_, milliseconds(20), milliseconds(200));
    opens_at_ = std::min(opens_at_, now + again);
  }

  TimePoint opens_at() const { return opens_at_; }
  bool open() const { return open_; }
  void Open() { open_ = true; }

  TimePoint all_settled_at() const { return all_settled_at_; }
  bool all_settled() const { return all_settled_; }
  // Whether the first try of some node is still awaited.
  bool awaits_nodes(TimePoint now) const { return !all_settled_ && now < all_settled_at_; }
  void SettleAll() { all_settled_ = true; }

 private:
  int nodes_;
  int quorum_;
  TimePoint started_;
  TimePoint opens_at_;
  TimePoint all_settled_at_;
  bool open_ = false;
  bool all_settled_ = false;
  bool quorum_seen_ = false;
  std::bitset<kMaxNodes> settled_;
};

using StatusesDone = absl::AnyInvocable<void(std::vector<NodeStatus>)>;

// Admission requests have tags from here on, and rounds have the smaller ones.
inline constexpr Tag kGuardTag = 0x8000'0000;

// Returns a client's name in queues as the nodes store it.
std::string SubscriberText(std::uint64_t subscriber);

// The arguments of a request that depend on its node or on this client.
struct Recipient {
  int node = 0;
  std::string_view guard_key;
  // These two prove that the client knows the node's present state (Admission).
  std::string_view pass;  // Empty if the node does not vote.
  std::string_view config;
  std::int64_t clock_offset_ms = 0;
  bool one_slot = false;         // The node needs all keys in one hash slot.
  std::string_view owner;        // This client's name for people.
  std::uint64_t subscriber = 0;  // This client's name in the node's queues.
  std::string_view queue_pass;   // The pass under which this client has queued on the node.
  TimePoint now;
  bool notifies = false;  // The request queues, and the node can send a notification.
};

class NodeTable {
 public:
  NodeTable(Context& context, Transport& transport, WallClock& wall_clock, TimePoint now);

  // Events. Update() must follow OnReady(), after the owed releases were queued. The calls with
  // `now` may open the gate: see TakeGateEvent().
  void OnConnecting(int node, NodeProblem missing) { nodes_[node].problem = std::move(missing); }
  void OnReady(int node, const HandshakeResult& handshake, TimePoint now);
  void Update(int node, TimePoint now);
  void OnDown(int node, NodeProblem problem, TimePoint now);
  void OnNotOpen(int node, TimePoint now);
  void OnLackOfCommand(int node) { lacking_.set(node); }
  void OnHeard(int node, TimePoint sent) { admission_.OnHeard(node, sent); }
  void OnEarlierUse() { admission_.OnEarlierUse(); }
  void OnGuardReply(int node, Tag tag, ReplyView reply, TimePoint now);
  void OnGateTimer(TimePoint now);
  void OnReconnectTimer(int node, TimePoint now);
  void SendGuardRequests(TimePoint now);
  // Returns whether the gate has opened, all nodes have settled, or a node has come or gone
  // during a reconnect, since the last call.
  bool TakeGateEvent() { return std::exchange(gate_event_, false); }

  // See the functions of Engine.
  void SetWitnesses(const WitnessState& witnesses, TimePoint now);
  void WhenSettled(StatusesDone done, TimePoint now);
  void Reconfigure(StatusesDone done, TimePoint now);
  void CancelAll(TimePoint now);
  void Stop() { returning_.reset(); }
  void Abandon();

  const Admission& admission() const { return admission_; }
  const Gate& gate() const { return gate_; }
  Backlogs& backlogs() { return backlogs_; }
  std::optional<int> DecidingNode() const;
  NodeSet connected() const { return connected_; }
  // The nodes that were ever connected. If they are down, they are expected back.
  NodeSet returning() const { return returning_; }
  // Rule 13: former voters whose first reconnect is under way.
  NodeSet reconnecting() const { return reconnecting_; }
  bool any_needs_one_slot() const { return one_slot_.any(); }
  // Returns why the node does not vote.
  NodeProblem ProblemOf(int node, TimePoint now) const;
  // Returns why the last connection ended.
  const NodeProblem& last_problem(int node) const { return nodes_[node].problem; }
  std::vector<NodeStatus> Statuses(TimePoint now) const;
  // Sets the members of `stats` that are about nodes.
  void CountNodes(Stats& stats, TimePoint now) const;
  // The troubles of a node that a caller is willing to wait out.
  struct Patience {
    bool for_fail_over = false;    // The server is a replica.
    bool for_certificate = false;  // The TLS handshake has never succeeded.
  };
  // Counts the nodes that refuse this client or its login for good.
  int CountRefusing(Patience patience) const;

  // `queues`: the request asks for a place in a queue.
  Recipient PrepareRequest(int node, bool queues, TimePoint now);
  // See Transport.
  bool Send(int node, std::span<const Tag> tags, const ScriptCall& call, bool urgent,
            TimePoint now);
  void Hurry(int node, TimePoint until) { transport_.Hurry(node, until); }

  // Subscribes to this client's notifications on all nodes. Later calls try again, from time to
  // time, where a server has refused.
  void Subscribe(TimePoint now);
  bool has_subscribed() const { return subscribed_at_ != kLongAgo; }
  void SetListening(int node, bool on) { on ? listening_.set(node) : listening_.reset(node); }
  NodeSet listening() const { return listening_; }
  std::string_view queue_pass(int node) const { return nodes_[node].queue_pass; }

  void SetHasOldClients(int node, bool found) {
    with_old_clients_.Assign(NodeSet().set(node), found);
  }
  bool any_has_old_clients() const { return with_old_clients_.any(); }

  // Returns `time` in µs by the median of the nodes' clocks, on which all clients agree. Returns 0
  // before the first connection.
  std::int64_t NodeMicros(TimePoint time) const;
  // The node's clock showed this time while it ran a request that was sent at `sent`.
  void ResetClock(int node, std::int64_t node_ms, TimePoint sent);
  void RefineClock(int node, std::int64_t node_us, TimePoint sent, TimePoint now);

  // Return the value that a request proposes for new fencing counters, or 0 without fencing.
  std::int64_t ProposeFence(TimePoint now);
  std::int64_t ProposeFenceForAttempt(TimePoint now) {
    return last_proposed_fence_ = ProposeFence(now);
  }
  void ObserveCounter(std::int64_t counter);
  void OnCounterWritten(int node, std::int64_t counter);

 private:
  struct Node {
    std::int64_t clock_offset_ms = 0;
    std::int64_t wall_offset_ms = 0;  // Of the client's wall clock, at the last handshake.
    std::optional<std::int64_t> fine_offset_us;  // See RefineClock().
    std::string queue_pass;
    std::uint64_t subscriber = 0;  // 0 before Subscribe().
    std::string channel;
    TimePoint guard_sent;
    Admission::Standing reported = Admission::Standing::kUnknown;  // To the observer.
    NodeStats events;                                              // Only the counters are set.
    NodeProblem problem{Vote::kDown,
                        "still connecting: no connection, or no answer to the handshake"};
  };

  static void Rename(Node& node, std::uint64_t subscriber);
  void SendGuardRequest(int node, Admission::Request request, bool with_text, TimePoint now);
  void ReportPrefixes(int node);
  void ReportStanding(int node, TimePoint now);
  void SettleNode(int node, TimePoint now);
  void SettleConnected(TimePoint now);
  void SettleAll(TimePoint now);
  void OpenGate();
  void EndReconnect(int node);
  void Install(TimePoint now);
  void FinishReconfigure(TimePoint now);

  Context& context_;
  Transport& transport_;
  WallClock& wall_clock_;
  Admission admission_;
  Gate gate_;
  bool gate_event_ = false;
  std::vector<Node> nodes_;
  Backlogs backlogs_;
  bool reported_prefixes_ = false;
  NodeSet connected_;
  NodeSet returning_;
  NodeSet reconnecting_;
  NodeSet one_slot_;
  NodeSet listening_;
  NodeSet with_old_clients_;
  NodeSet lacking_;  // The server of the present connection lacks a command.
  TimePoint subscribed_at_ = kLongAgo;
  std::vector<StatusesDone> settle_waiters_;
  std::vector<StatusesDone> reconfigurers_;
  std::int64_t largest_counter_ = 0;      // On any node.
  std::int64_t last_proposed_fence_ = 0;  // Of an attempt.
  TimePoint proposed_at_ = kLongAgo;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_NODE_TABLE_H_

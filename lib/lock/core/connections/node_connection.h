// The life cycle of the connection to one node: finding its server, connecting, watching the server
// and reconnecting. A *link* is one socket, so each attempt to connect has a new one. A *seat* is a
// node that is a fixed hash slot of a Redis Cluster, whichever server owns that slot.
#ifndef HOLDFAST_LOCK_CORE_CONNECTIONS_NODE_CONNECTION_H_
#define HOLDFAST_LOCK_CORE_CONNECTIONS_NODE_CONNECTION_H_

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/backoff.h"
#include "base/environment.h"
#include "base/time.h"
#include "lock/core/connections/address_look.h"
#include "lock/core/connections/handshake.h"
#include "lock/core/connections/name_check.h"
#include "lock/core/connections/silence_watch.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"

namespace holdfast::core {

// The settings of a NodeConnection.
struct ConnectionPolicy {
  std::string client_name = {};  // The connection's name in CLIENT LIST, or empty for none.
  // The cluster-node-timeout to assume if a server does not report it, or 0 for Redis's default.
  milliseconds cluster_node_timeout{0};
  // How often a server is asked whether it is still the same master, with the same eviction policy.
  // An idle connection gets no errors that would show a change, and a replica that accepts writes
  // never returns such errors.
  milliseconds identity_interval{30'000};
  // Whether to stay connected if the server is a replica, and its host name has no other address. A
  // replica never votes.
  bool accepts_replica = false;
  milliseconds longest_backoff = kLongestReconnectPause;  // Between two attempts to connect.
};

// Finds the node's present server, connects, makes the handshake and transports commands. After
// each failure it starts again, with backoff, until Close(). Commands without an answer then fail,
// because nothing is ever sent twice. It must be owned by a std::shared_ptr.
//
// If a host name has several addresses, the connection goes to the first one that is a master.
//
// A working link is also ended in these cases:
//   - Its server becomes a replica, because the address may lead to another server by then.
//   - Another server answers on it, which happens if a proxy has kept the connection open.
//   - The master of a cluster slot or a Sentinel group has been silent too long (see SilenceWatch).
//   - No majority of a group's Sentinels has named the server for kGroupLease.
//   - The node filter has changed its answer about the server.
//   - Its host name turns out to lead to several masters, or no longer does (see NameCheck).
//   - The owner calls Reconnect().
//
// Invariants, which CheckInvariants() asserts:
//   - There is a link exactly in the states kConnecting, kReady and kEnding.
//   - There is a SilenceWatch exactly in kReady and kEnding, if the node's master may be replaced.
class NodeConnection final : public std::enable_shared_from_this<NodeConnection>,
                             private LinkBase::Owner {
 public:
  // Receives the connection's events. It gets none after Close() has returned.
  class Listener {
   public:
    // The first attempt to connect is still in progress. `progress` says what it is waiting for.
    virtual void OnConnecting(int /*node*/, NodeProblem /*progress*/) {}
    // The node filter now excludes the node's server, or with nullopt, no longer does. This event
    // comes only between two links, and applies to the following ones.
    virtual void OnExclusionChanged(int /*node*/, const std::optional<Exclusion>& /*exclusion*/) {}
    // The handshake has succeeded, so the connection takes commands.
    virtual void OnReady(int node, const HandshakeResult& handshake) = 0;
    // The connection, or the attempt to connect, has failed. OnNoReply() follows for each of its
    // unanswered commands.
    virtual void OnDown(int node, NodeProblem problem) = 0;
    virtual void OnReply(int node, Tag tag, ReplyView reply) = 0;
    // Delivers the answers to several requests that were sent as one script call.
    virtual void OnAnswers(int node, Pipeline::Answers& answers) {
      answers.ForEach([&](Tag tag, ReplyView reply) { OnReply(node, tag, reply); });
    }
    // The command with this tag will get no reply. It may or may not have been executed.
    virtual void OnNoReply(int node, Tag tag) = 0;
    // The server has another maxmemory-policy than at the handshake, or at the last such event.
    virtual void OnEvictionPolicyChanged(int /*node*/, const std::string& /*policy*/) {}
    // Look() has found that the node's address now leads to another master.
    virtual void OnOtherMaster(int /*node*/, const ServerInfo& /*other*/) {}
    // Returns a random number for the backoff.
    virtual std::uint64_t Random() = 0;

   protected:
    ~Listener() = default;
  };

  // The connection does all its I/O through these objects, so that a simulator can replace them.
  struct Io {
    std::shared_ptr<Locator> locator;  // Finds the address of the node's present server.
    milliseconds locate_timeout;
    std::unique_ptr<Alarm> alarm;  // For the next attempt, ping or identity check.
    LinkFactory make_link;
    std::shared_ptr<NameCheck> name_check = nullptr;  // Null if the host name is not checked.
  };

  // A node, that is, one voter, may be a hash slot of a Redis Cluster instead of a fixed server.
  // Then `tag` is the hash tag that leads to that slot. Otherwise it is empty.
  NodeConnection(int node, std::string_view tag, ConnectionPolicy policy, Io io,
                 Listener& listener);
  ~NodeConnection();

  void Start();

  // Sends a command. Returns true if the listener will get OnReply() or OnNoReply() for it. Returns
  // false if there is no connection, or if the server has too many unanswered commands and this one
  // is not `urgent`.
  //
  // While the socket to a cluster's or Sentinel group's master is closing, nothing is sent. The
  // call then returns false, or OnNoReply() follows after OnDown().
  bool Send(std::span<const Tag> tags, const ScriptCall& call, bool urgent, TimePoint now);

  // Sets whether the event loop wakes up for this node's replies.
  void SetAwaited(bool awaited) {
    if (link_) link_->SetAwaited(awaited);
  }

  // Returns the server's IP address if the node is connected, and is neither a cluster slot nor a
  // Sentinel group. Otherwise returns an empty text.
  std::string address() const {
    if (!is_connected() || may_change_server()) return "";
    return link_->address();
  }

  // Returns whether the server may have been replaced, because it has been silent for too long or
  // its Sentinels have not named it lately. If so, closes the socket soon.
  bool EndIfStale();

  // Finds out on a second socket whether the node's address leads to another master by now.
  void Look();
  // Closes a working socket soon, and connects again. Calls wait for that if `why` is kDown.
  void Reconnect(NodeProblem why) { DisconnectSoon(std::move(why), /*retry_at_once=*/false); }

  // Keeps the pauses between attempts short until `until`, because a caller waits for the node.
  void ShortenBackoff(TimePoint until);
  // Ends the current pause between two attempts, if there is one.
  void EndBackoff();

  // Closes the connection, and calls OnDown for the last time. Commands without an answer fail.
  void Close(const NodeProblem& why);

 private:
  // A connection goes through these states from top to bottom. Each failure leads to kWaiting, and
  // from there back to kLocating. Close() leads to kClosed from any state.
  enum class State {
    kIdle,        // Start() has not been called yet.
    kLocating,    // The locator is looking for the node's server.
    kConnecting,  // The socket connects and makes its handshake, or its master is being checked.
    kReady,       // The socket transports commands.
    kEnding,      // The socket is about to close, but the replies already read are delivered.
    kWaiting,     // The connection pauses before its next attempt.
    kClosed,
  };

  TimePoint Now() const { return io_.alarm->Now(); }
  bool is_connected() const { return state_ == State::kReady || state_ == State::kEnding; }
  // Whether the node is a *seat*: a hash slot of a Redis Cluster that votes as one node.
  bool is_seat() const { return !guard_key_.empty(); }
  // Whether the node is a cluster slot or a Sentinel group, whose master may change at any time.
  bool may_change_server() const { return is_seat() || group_.has_value(); }
  // When a connected master must no longer be used, unless its Sentinels name it again (F8).
  TimePoint LeaseEnd() const { return group_ ? link_->named_master_at() + kGroupLease : kNever; }

  void CheckInvariants() const;

  // Asks the locator for the address of the node's server, and then connects to it.
  void Locate();
  void ReportLocating();
  void OnLocated(absl::StatusOr<Endpoint> found);
  void Connect(Endpoint endpoint);
  void OnHandshakeReply(Tag tag, ReplyView reply);
  // The server is a replica. Fails the attempt, unless the policy allows reading from one.
  void OnReplicaFound(const HandshakeResult& handshake);
  // Asks the Sentinels whether the server is still their master, and if so, becomes ready.
  void ConfirmMaster(const HandshakeResult& handshake);
  // Becomes ready once it is known whether the host name leads to other masters, too.
  void CheckName(const HandshakeResult& handshake);
  // Enters kReady, starts to watch the server, and notifies the listener.
  void BecomeReady(HandshakeResult handshake);

  // Sends a command whose reply is for this class, not for the listener.
  void SendOwnCommand(Tag tag, std::span<const std::string_view> words, TimePoint now);
  // Sets the alarm that calls CheckServer() when its next command is due.
  void ScheduleServerCheck();
  // Makes the periodic checks that are due: the node filter, the ping, INFO, and the guard's read.
  void CheckServer();
  void SendPing(TimePoint now);
  // Reads the node's guard, its metadata hash, so that the server does not evict it as unused (E9).
  void TouchGuard(TimePoint now);
  // Plans the next TouchGuard() if the eviction policy in `info` needs it, and cancels it
  // otherwise.
  void AdoptEvictionPolicy(const ServerInfo& info);
  // Reacts to an error reply that suggests that the server or its role has changed.
  void OnErrorReply(std::string_view error);
  // Closes the socket if this reply to INFO shows another server or role than the handshake did.
  // Reports a new eviction policy.
  void OnIdentityReply(ReplyView reply);
  // Records that the server was replaced or demoted. The backoff grows if one new connection after
  // another soon ends like this.
  void RecordServerChange();

  // Closes the socket after the current handler has returned.
  void DisconnectSoon(NodeProblem problem, bool retry_at_once);
  // If this IP address led to a replica or a silent server, makes the next attempt prefer the host
  // name's other addresses. For a replica, also starts that attempt at once, and returns true.
  bool TryNextAddress(const NodeProblem& problem);
  // Reports the node as down, and schedules the next attempt unless Close() was called.
  void OnFailure(NodeProblem problem);
  void ScheduleRetry();

  // The events of the link, which is the present socket (LinkBase::Owner).
  void OnStillConnecting(NodeProblem progress) override;
  void OnOpen() override;
  void OnReply(Tag tag, ReplyView reply) override;
  // Receives the answers to several requests that were sent as one script call.
  void OnAnswers(Pipeline::Answers& answers) override;
  // The socket has closed, or has failed to connect.
  void OnEnd(NodeProblem problem) override;
  void OnNoReply(Tag tag) override;

  const int node_;
  // If the node is a hash slot of a cluster: the key of its guard, the node's metadata hash.
  // Pings read this key, to check that the server still owns the slot. Otherwise empty.
  const std::string guard_key_;
  const ConnectionPolicy policy_;
  const Io io_;
  Listener& listener_;

  State state_ = State::kIdle;
  int consecutive_failures_ = 0;  // Determines the length of the backoff.
  // How many sockets in a row have ended because their server was soon replaced or demoted.
  int quick_server_changes_ = 0;
  bool had_master_ = false;  // The latest socket that became ready led to a master.
  // Whether to reconnect without a pause after the next failure, if that is the first in a row.
  bool should_retry_at_once_ = false;
  TimePoint short_backoff_until_ = kLongAgo;  // Until then, pauses between attempts stay short.
  // The host name's IP addresses at which no master answered.
  std::vector<std::string> failed_addresses_;
  std::optional<Exclusion> exclusion_;  // What the listener was last told.

  // The remaining members describe the latest link, that is, socket.
  std::shared_ptr<LinkBase> link_;
  Endpoint endpoint_;
  std::optional<GroupView> group_;  // What the Sentinels report, if the node is a Sentinel group.
  TimePoint opened_at_;             // When the socket connected.
  Handshake handshake_;
  std::vector<Tag> unsent_tags_;  // Commands that Send() has accepted in kEnding, but not sent.
  std::optional<SilenceWatch> silence_watch_;
  AddressLook look_{io_.make_link};
  std::string eviction_policy_;                // The maxmemory-policy in the latest reply to INFO.
  TimePoint next_identity_check_at_ = kNever;  // When the next INFO is due.
  TimePoint next_guard_touch_at_ = kNever;
  TimePoint next_filter_check_at_ = kNever;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_CONNECTIONS_NODE_CONNECTION_H_

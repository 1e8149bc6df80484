// The life cycle of the connection to one node: finding its server, connecting, watching the server
// and reconnecting. A *link* is one socket, so each attempt to connect has a new one. A *seat* is a
// node that is a fixed hash slot of a Redis Cluster, whichever server owns that slot.
#ifndef HOLDFAST_LOCK_CORE_NODES_NODE_CONNECTION_H_
#define HOLDFAST_LOCK_CORE_NODES_NODE_CONNECTION_H_

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/environment.h"
#include "base/time.h"
#include "lock/core/nodes/handshake.h"
#include "redis/core/locator.h"
#include "redis/core/pipeline.h"

namespace holdfast::core {

// Detects that the master of a seat or a Sentinel group has gone silent, and so may have been
// replaced (docs/internals/failover.md, Clusters and F7). Each link has its own Heartbeat.
//
// An answer proves only that the server was alive when the command was sent, because the answer may
// have waited in a local buffer. After half a node timeout without such proof the server is
// *stale*, because another server may replace it after a whole one. It stays stale even if it
// answers again.
class Heartbeat {
 public:
  // `node_timeout` is the time after which a silent server may be replaced, or 0 for the default of
  // Redis Cluster. `first_sent_at` is when the first command was sent on this link.
  Heartbeat(milliseconds node_timeout, TimePoint first_sent_at);

  // Records a command for which OnReply() will be called `answers` times. Commands are answered in
  // the order in which they were sent.
  void OnSent(TimePoint now, std::size_t answers);
  void OnReply();

  // Returns when the next heartbeat is due, unless another command is sent before then.
  TimePoint next_due_at() const { return last_sent_at_ + interval_; }

  // Whether the server has been silent for so long that its answers no longer count. OnSent() does
  // not assert the opposite, because urgent commands, such as releases, are still sent to it.
  bool IsStale(TimePoint now) const { return SilenceAt(now) > max_silence_; }
  nanoseconds SilenceAt(TimePoint now) const { return now - alive_at_; }

  // Returns `command_timeout`, shortened to about the silence after which the server is stale.
  milliseconds CapCommandTimeout(milliseconds command_timeout) const;

 private:
  nanoseconds interval_;
  nanoseconds max_silence_;
  TimePoint last_sent_at_;
  TimePoint alive_at_;  // The server is known to have been alive at this time or later.
  // One command at a time is *watched*: its first answer proves that the server was alive at this
  // time, when it was sent.
  TimePoint watched_sent_at_;
  // How many answers are due up to and including that one, or 0 if no command is watched.
  std::uint64_t answers_until_watched_ = 0;
  std::uint64_t unanswered_ = 0;
};

// Returns why the master of a Sentinel group is refused as a voter, or an empty text. It is refused
// if its settings would let it go on writing after a fail-over (F8). `master.group` must be set.
std::string GroupRefusal(const HandshakeResult& master);

struct ConnectionPolicy {
  std::string client_name = {};  // The connection's name in CLIENT LIST, or empty for none.
  // The cluster-node-timeout to assume if a server does not report it, or 0 for Redis's default.
  milliseconds cluster_node_timeout{0};
  // How often a node with a fixed address is asked whether it is still the same master. An idle
  // connection gets no errors that would show a change, and a replica that accepts writes never
  // returns such errors.
  milliseconds identity_interval{30'000};
  // Whether to stay connected to a replica if the host name has no other address. It never votes.
  bool reads_replicas = false;
  // False for a client that only reads. Its handshake does not mark a new server as used (rule 14).
  bool takes_locks = true;
};

// Asks a locator for the node's server, connects, makes the handshake and transports commands.
// After each failure it starts again, with backoff, until Close(). Commands without an answer then
// fail, because nothing is ever sent twice. It must be owned by a std::shared_ptr.
//
// If a host name has several addresses, the connection goes to the first one that is a master.
//
// A working link is also ended in these cases:
//   - Its server becomes a replica, because the address may lead to another server by then.
//   - Another server answers on it, which happens if a proxy has kept the connection open.
//   - The master of a seat or a Sentinel group has been silent for too long (see Heartbeat).
//
// Invariants, which CheckInvariants() asserts:
//   - There is a link exactly in the states kConnecting, kReady and kEnding.
//   - There is a heartbeat exactly in kReady and kEnding, if the node's master may be replaced.
class NodeConnection final : public std::enable_shared_from_this<NodeConnection>,
                             private LinkBase::Owner {
 public:
  // Receives the connection's events. It gets none after Close() has returned.
  class Listener {
   public:
    // The first attempt to connect is still in progress. `missing` says what it is waiting for.
    virtual void OnConnecting(int /*node*/, NodeProblem /*missing*/) {}
    virtual void OnReady(int node, const HandshakeResult& handshake) = 0;
    // The connection, or the attempt to connect, has failed. OnNoReply() follows for each of its
    // unanswered commands.
    virtual void OnDown(int node, NodeProblem problem) = 0;
    virtual void OnReply(int node, Tag tag, ReplyView reply) = 0;
    // Delivers the answers to several requests that were sent as one script call.
    virtual void OnAnswers(int node, Pipeline::Answers& answers) {
      answers.ForEach([&](Tag tag, ReplyView reply) { OnReply(node, tag, reply); });
    }
    virtual void OnNoReply(int node, Tag tag) = 0;
    // Reports whether CheckForOldClients() has found signs of an older version of Holdfast.
    virtual void OnOldClientsChecked(int /*node*/, bool /*found*/) {}
    // Returns a random number for the backoff.
    virtual std::uint64_t Random() = 0;

   protected:
    ~Listener() = default;
  };

  // The connection does all its I/O through these objects, so that a simulator can replace them.
  struct Io {
    std::shared_ptr<Locator> locator;
    milliseconds locate_timeout;
    std::unique_ptr<Alarm> alarm;  // For the next attempt, heartbeat or identity check.
    // Makes a link, which must try the given IP addresses of a host name last. That is not
    // asserted, because a link does not reveal the order in which it tries addresses.
    std::function<std::shared_ptr<LinkBase>(LinkBase::Owner&, std::vector<std::string>)> make_link;
  };

  // `tag` is the hash tag of a cluster's seat, and empty for other nodes.
  NodeConnection(int node, std::string_view tag, ConnectionPolicy policy, Io io,
                 Listener& listener);
  ~NodeConnection();

  void Start();

  // Sends a command, and returns whether the listener will get its outcome. Returns false if there
  // is no connection, or if the server has too many unanswered commands and this one is not
  // `urgent`. Once a seat's or Sentinel group's link is about to end, as when its server is stale,
  // nothing more is sent: the command is refused, or gets OnNoReply() after OnDown().
  bool Send(std::span<const Tag> tags, const ScriptCall& call, bool urgent, TimePoint now);

  // Checks whether an older version of Holdfast, which polls for locks without announcing it, uses
  // the server (Q3). Does nothing if that was checked a moment ago. There must be a connection, as
  // there is after Send() has returned true.
  void CheckForOldClients(TimePoint now);

  // Sets whether the event loop wakes up for this node's replies.
  void SetAwaited(bool awaited) {
    if (link_) link_->SetAwaited(awaited);
  }

  // Returns the server's IP address if the node is connected, and is neither a seat nor a Sentinel
  // group. Otherwise returns an empty text.
  std::string address() const {
    if (!is_connected() || may_change_server()) return "";
    return link_->address();
  }

  // Returns whether the server has been silent for too long, and if so, ends the link soon.
  bool EndIfStale();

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
    kConnecting,  // The link is connecting, making its handshake, or awaiting the Sentinels' word.
    kReady,       // The link transports commands.
    kEnding,      // The link is about to end, but still delivers the replies that it has read.
    kWaiting,     // The connection pauses before its next attempt.
    kClosed,
  };

  TimePoint Now() const { return io_.alarm->Now(); }
  bool is_connected() const { return state_ == State::kReady || state_ == State::kEnding; }
  bool is_seat() const { return !guard_key_.empty(); }
  // Whether the node is a seat or a Sentinel group, whose master may be replaced at any time.
  bool may_change_server() const { return is_seat() || group_.has_value(); }

  void CheckInvariants() const;

  void Locate();
  void Connect(Endpoint endpoint);
  void OnHandshakeReply(Tag tag, ReplyView reply);
  void OnReplicaFound(const HandshakeResult& handshake);
  void ConfirmMaster(const HandshakeResult& handshake);
  void BecomeReady(HandshakeResult handshake);

  void SendOwnCommand(Tag tag, std::span<const std::string_view> words, TimePoint now);
  void ScheduleCheck(TimePoint due);
  void CheckServer();
  void OnErrorReply(std::string_view error);
  void OnIdentityReply(ReplyView reply);
  void OnOldClientsReply(ReplyView reply);
  void RecordServerChange();

  void EndSoon(NodeProblem problem, bool retry_at_once);
  bool TryNextAddress(const NodeProblem& problem);
  void OnFailure(NodeProblem problem);
  void ScheduleRetry();

  // LinkBase::Owner
  void OnStillConnecting(NodeProblem missing) override;
  void OnOpen() override;
  void OnReply(Tag tag, ReplyView reply) override;
  void OnAnswers(Pipeline::Answers& answers) override;
  void OnEnd(NodeProblem problem) override;
  void OnNoReply(Tag tag) override;

  const int node_;
  const std::string guard_key_;
  const ConnectionPolicy policy_;
  const Io io_;
  Listener& listener_;

  State state_ = State::kIdle;
  int consecutive_failures_ = 0;  // Determines the length of the backoff.
  // How many links in a row have ended because their server was soon replaced or demoted.
  int quick_server_changes_ = 0;
  bool had_master_ = false;  // The latest link that became ready led to a master.
  bool should_retry_at_once_ =
      false;  // The next failure has no backoff, if it is the first in a row.
  TimePoint short_backoff_until_ = kLongAgo;
  std::vector<std::string>
      failed_addresses_;  // The host name's IP addresses at which no master answered.

  // The remaining members describe the latest link.
  std::shared_ptr<LinkBase> link_;
  Endpoint endpoint_;
  std::optional<GroupView> group_;
  TimePoint opened_at_;
  Handshake handshake_;
  std::vector<Tag> withheld_tags_;  // Commands that Send() has accepted in kEnding, but not sent.
  TimePoint next_old_clients_check_at_ = kLongAgo;
  std::optional<Heartbeat> heartbeat_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_NODE_CONNECTION_H_

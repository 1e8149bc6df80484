// The life cycle of the connection to one node.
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

// Detects that the master of a seat or a Sentinel group is silent (docs/internals/failover.md,
// Clusters, F7).
// The time of the last sign of life is the time when a command was sent, not when its answer came:
// the server ran at some time after the command was sent, while the answer may have waited in a
// local buffer. After half a node timeout without a sign of life the server is stale, because
// another server may take its place after a whole one. A stale server stays stale, even if it runs
// again, and must not be asked any more. Each connection has its own Heartbeat.
class Heartbeat {
 public:
  // `node_timeout` is the time after which a cluster takes a silent node for dead; 0: the default
  // of Redis. `asked` is when the first command was sent on this connection.
  Heartbeat(milliseconds node_timeout, TimePoint asked);

  // Commands are answered in the order in which they were sent. `answers` is the number of calls of
  // OnReply() for this command.
  void OnSent(TimePoint now, std::size_t answers);
  void OnReply();

  // Returns when a command must be sent, if none is sent before.
  TimePoint due() const { return sent_ + interval_; }

  // Whether the server must not be asked any more.
  bool IsStale(TimePoint now) const { return SilenceAt(now) > limit_; }
  nanoseconds SilenceAt(TimePoint now) const { return now - heard_; }

  // How long a command may remain without an answer.
  milliseconds CapCommandTimeout(milliseconds command_timeout) const;

 private:
  nanoseconds interval_;
  nanoseconds limit_;
  TimePoint sent_;             // The latest command.
  TimePoint heard_;            // The server ran at this instant or later.
  TimePoint asked_;            // When the watched command was sent.
  std::uint64_t awaited_ = 0;  // Answers up to its first one; 0: no command is watched.
  std::uint64_t unanswered_ = 0;
};

// F8: returns why `master`, which has a `group`, must not vote, or an empty text.
std::string GroupRefusal(const HandshakeResult& master);

struct ConnectionPolicy {
  std::string client_name = {};  // The name in CLIENT LIST; empty: no name.
  // For seats whose servers do not report their cluster-node-timeout. 0: the default of Redis.
  milliseconds cluster_node_timeout{0};
  // How often a node with a fixed address is asked whether it is still the same master. An idle
  // connection gets no errors that would show a change, and a replica that accepts writes never
  // returns such errors.
  milliseconds identity_interval{30'000};
  // Stays connected to a replica if the host name has no further address. A replica never votes.
  bool reads_replicas = false;
  // False for a client that only reads, which leaves a new server unused (rule 14).
  bool takes_locks = true;
};

// Asks a locator for the node's server, connects, makes the handshake and transports commands.
// After each failure it starts again, with backoff, until Close(). Commands without an answer then
// fail, because nothing is ever sent twice. Must be created by std::make_shared.
//
// If a host name has several addresses, the connection goes to the first one that is a master.
//
// The connection also ends when its server becomes a replica, because the address may lead to
// another server by then; when another server answers, because a proxy may have kept the
// connection; and when the master of a seat or a Sentinel group is stale (see Heartbeat).
class NodeConnection final : public std::enable_shared_from_this<NodeConnection>,
                             private LinkBase::Owner {
 public:
  // Close() makes the last calls.
  class Listener {
   public:
    // The first try to connect is not complete. `missing` says why.
    virtual void OnConnecting(int /*node*/, NodeProblem /*missing*/) {}
    virtual void OnReady(int node, const HandshakeResult& handshake) = 0;
    // The connection, or the try to connect, has failed. After this come the calls of OnNoReply for
    // its commands.
    virtual void OnDown(int node, NodeProblem problem) = 0;
    virtual void OnReply(int node, Tag tag, ReplyView reply) = 0;
    // Several answers that came in one reply.
    virtual void OnAnswers(int node, Pipeline::Answers& answers) {
      answers.ForEach([&](Tag tag, ReplyView reply) { OnReply(node, tag, reply); });
    }
    virtual void OnNoReply(int node, Tag tag) = 0;
    // The result of CheckForOldClients().
    virtual void OnOldClientsChecked(int /*node*/, bool /*found*/) {}
    // Returns a random number for the backoff.
    virtual std::uint64_t Random() = 0;

   protected:
    ~Listener() = default;
  };

  // All access to the outside world.
  struct Io {
    std::shared_ptr<Locator> locator;
    milliseconds locate_timeout;
    std::unique_ptr<Alarm> alarm;  // For the next attempt, heartbeat or identity check.
    // The link must try the given addresses of a host name last.
    std::function<std::shared_ptr<LinkBase>(LinkBase::Owner&, std::vector<std::string>)> make_link;
  };

  // `tag` is the hash tag of a cluster's seat, and empty for other nodes.
  NodeConnection(int node, std::string_view tag, ConnectionPolicy policy, Io io,
                 Listener& listener);
  ~NodeConnection();

  void Start();

  // Takes a command. Returns false if the connection is not ready. Unless the command is urgent,
  // also returns false if the server has too many unanswered commands. A command for a stale server
  // is taken but not sent, and gets OnNoReply().
  bool Send(std::span<const Tag> tags, const ScriptCall& call, bool urgent, TimePoint now);

  // Q3: checks whether an earlier release uses the server, unless that was done a moment ago. The
  // connection must be ready.
  void CheckForOldClients(TimePoint now);

  void SetAwaited(bool awaited) {
    if (link_) link_->SetAwaited(awaited);
  }

  // The IP address of a connected server, if the node has a fixed address. Else empty.
  std::string address() const { return is_connected() && !may_move() ? link_->address() : ""; }

  // Ends the connection if its server is stale, and returns whether that is so.
  bool EndIfStale();

  // Keeps the pauses between attempts short until `until`, because a caller waits for the node.
  void ShortenBackoff(TimePoint until);
  // Ends the current pause between two attempts, if there is one.
  void EndBackoff();

  // Closes the connection, and calls OnDown for the last time. Commands without an answer fail.
  void Close(const NodeProblem& why);

 private:
  // The states follow in this order. Each failure leads to kWaiting, and then to kLocating. In
  // kEnding the link is about to end, but still delivers the replies that it has read.
  enum class State { kIdle, kLocating, kConnecting, kReady, kEnding, kWaiting, kClosed };

  TimePoint Now() const { return io_.alarm->Now(); }
  bool is_connected() const { return state_ == State::kReady || state_ == State::kEnding; }
  bool is_seat() const { return !guard_key_.empty(); }
  // The master of a seat or a Sentinel group may be replaced at any time.
  bool may_move() const { return is_seat() || group_.has_value(); }

  void Locate();
  void Connect(Endpoint endpoint);
  void OnHandshakeReply(Tag tag, ReplyView reply);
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
  int failures_ = 0;            // In a row.
  int server_changes_ = 0;      // Links in a row whose servers were soon replaced or demoted.
  bool had_master_ = false;     // The locator has led to a master.
  bool retry_at_once_ = false;  // Applies only to the first failure in a row.
  TimePoint short_backoff_until_ = kLongAgo;
  std::vector<std::string> tried_;  // Addresses of the host name at which no master answered.

  // These describe the latest link.
  std::shared_ptr<LinkBase> link_;  // Set from kConnecting to kEnding.
  Endpoint endpoint_;
  std::optional<GroupView> group_;
  TimePoint opened_at_;
  Handshake handshake_;
  std::vector<Tag> withheld_;  // Commands that were taken in kEnding.
  TimePoint old_clients_check_due_ = kLongAgo;
  std::optional<Heartbeat> heartbeat_;  // Set while is_connected() and may_move().
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_NODES_NODE_CONNECTION_H_

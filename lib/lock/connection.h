// The connection to one node.
#ifndef HOLDFAST_LOCK_CONNECTION_H_
#define HOLDFAST_LOCK_CONNECTION_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/time.h"
#include "holdfast/endpoint.h"
#include "lock/core/nodes/earlier_releases.h"
#include "lock/core/nodes/handshake.h"
#include "lock/core/nodes/heartbeat.h"
#include "net/clock.h"
#include "redis/core/pipeline.h"
#include "redis/core/script_call.h"
#include "redis/wire/link.h"
#include "redis/wire/locator.h"

namespace holdfast::detail {

struct ConnectionOptions {
  std::string client_name = {};  // The name in CLIENT LIST; empty: no name.
  wire::LinkOptions link = {};
  // For seats whose servers do not report their cluster-node-timeout. 0: the default of Redis.
  core::milliseconds cluster_node_timeout{0};
  // How often a node with a fixed address is asked whether it is still the same master. An idle
  // connection gets no errors that would show a change, and a replica that accepts writes never
  // returns such errors.
  core::milliseconds identity_interval{30'000};
  // Stays connected to a replica if the host name has no further address. A replica never votes.
  bool reads_replicas = false;
};

// The connection of the locks to one node. It asks its locator for the server, connects, makes the
// handshake and transports commands. After each failure it starts again, with backoff, until
// Close(). Commands without an answer then fail, because nothing is ever sent twice. The connection
// and its listener are for one strand, `executor`.
//
// If a host name has several addresses, the connection goes to the first one that is a master.
//
// The connection also ends when its server becomes a replica, because the address may lead to
// another server by then; and when another server answers, because a proxy may have kept the
// connection. The connection to a seat or a Sentinel group also ends when its server was silent for
// too long (docs/protocol.md, Clusters and F7).
class Connection final : public std::enable_shared_from_this<Connection>,
                         private wire::Link::Owner {
 public:
  // Close() makes the last calls.
  class Listener {
   public:
    // The first try to connect is not complete. `missing` says why.
    virtual void OnConnecting(int /*node*/, core::NodeProblem /*missing*/) {}
    virtual void OnReady(int node, const core::Greeting& greeting) = 0;
    // The connection, or the try to connect, has failed. After this come the calls of OnNoReply for
    // its commands.
    virtual void OnDown(int node, core::NodeProblem problem) = 0;
    virtual void OnReply(int node, core::Tag tag, core::ReplyView reply) = 0;
    // Several answers that came in one reply.
    virtual void OnAnswers(int node, core::Pipeline::Answers& answers) {
      answers.ForEach([&](core::Tag tag, core::ReplyView reply) { OnReply(node, tag, reply); });
    }
    virtual void OnNoReply(int node, core::Tag tag) = 0;
    // The result of CheckForEarlierRelease().
    virtual void OnEarlierRelease(int /*node*/, bool /*found*/) {}
    // Returns a random number for the backoff.
    virtual std::uint64_t Random() = 0;

   protected:
    ~Listener() = default;
  };

  // `tag` is the hash tag of a cluster's seat, and empty for other nodes.
  Connection(const asio::any_io_executor& executor, int node,
             std::shared_ptr<wire::Locator> locator, std::string_view tag,
             ConnectionOptions options, Listener& listener);
  ~Connection();

  void Start();

  // Takes a command. All commands of a turn of the loop are sent by one write. Returns false if the
  // connection is not ready, if a server that can be replaced was silent for too long, or if there
  // are too many unanswered commands and this one is not urgent.
  bool Send(std::span<const core::Tag> tags, const core::ScriptCall& call, bool urgent,
            core::TimePoint now);

  // Checks whether an earlier release uses the server, unless that was done a moment ago. The
  // connection must be ready.
  void CheckForEarlierRelease(core::TimePoint now);

  // Sets whether answers of this node wake up the loop (PollSet::SetAwaited).
  void SetAwaited(bool awaited) {
    if (link_) link_->SetAwaited(awaited);
  }

  // The IP address of the server, if the connection is ready and the node has a fixed address. Else
  // empty.
  std::string address() const {
    return state_ == State::kReady && !may_move() ? link_->dialed().address : "";
  }

  // Gives the connection up if its server was silent for too long, and returns whether that is so.
  bool EndIfStale() { return heartbeat_ && !IsFresh(); }

  // Keeps the pauses between tries short until `until`, because a caller waits for the node.
  void Hurry(core::TimePoint until);
  // Ends the current pause between two tries, if there is one.
  void Reconnect();

  // Closes the connection, and calls OnDown for the last time. Commands without an answer fail.
  void Close(const core::NodeProblem& why);

 private:
  enum class State { kIdle, kLocating, kConnecting, kReady, kWaiting, kClosed };

  void Locate();
  void Connect(Endpoint endpoint);
  void ConnectAgain();
  core::nanoseconds Pause();
  void OnHandshake(core::Tag tag, core::ReplyView reply);
  void ConfirmMaster(const core::Greeting& greeting);
  void OnReady(core::Greeting greeting);
  void OnProblem(core::NodeProblem problem);

  void GiveUp(core::NodeProblem problem, bool moved);
  void CallAt(core::TimePoint due, void (Connection::*call)());
  void Ask(core::Tag tag, std::span<const std::string_view> words, core::TimePoint now);

  // Asks whether the server is still the one that answered the handshake.
  void Identify();
  void ReadUnknownScript(std::string_view error);
  void ReadIdentity(core::ReplyView reply);
  void CountChange();

  void ReadError(std::string_view error);
  void ReadDemotion(std::string_view error);

  // These are for nodes with a fixed address.
  void IdentifyAgain();
  bool TryNextAddress(const core::NodeProblem& problem);

  // These are for seats and Sentinel groups, whose master may be replaced at any time.
  bool is_seat() const { return !guard_key_.empty(); }
  bool may_move() const { return is_seat() || group_.has_value(); }
  bool IsFresh();
  void ReadRedirection(std::string_view error);
  void Beat();

  // Link::Owner
  void OnStillConnecting(core::NodeProblem missing) override;
  void OnOpen() override;
  void OnReply(core::Tag tag, core::ReplyView reply) override;
  void OnAnswers(core::Pipeline::Answers& answers) override;
  void OnEnd(core::NodeProblem problem) override;
  void OnNoReply(core::Tag tag) override;

  const asio::any_io_executor executor_;
  const int node_;
  const std::shared_ptr<wire::Locator> locator_;
  const std::string guard_key_;
  const ConnectionOptions options_;
  Listener& listener_;

  State state_ = State::kIdle;
  int failures_ = 0;
  int changes_ = 0;      // Connections in a row whose servers soon became others, or replicas.
  bool served_ = false;  // The locator has led to a master.
  core::TimePoint hurried_until_ = core::kLongAgo;
  Endpoint endpoint_;
  std::optional<core::GroupView> group_;
  std::vector<std::string> tried_;  // Addresses of the host name at which no master answered.
  core::TimePoint opened_at_;
  core::milliseconds command_timeout_{0};
  core::Handshake handshake_;
  core::EarlierReleaseCheck earlier_release_;
  std::shared_ptr<wire::Link> link_;  // Null while there is no connection.
  asio::steady_timer timer_;          // For the next try, or the next Beat() or IdentifyAgain().

  std::optional<core::Heartbeat> heartbeat_;  // Set while a node that may move is ready.
  bool given_up_ = false;                     // The link is about to be ended.
  bool moved_ = false;                        // The next try may be made at once.
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CONNECTION_H_

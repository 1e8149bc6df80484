// A group of locks with the same voters: their engine, and its connections.
#ifndef HOLDFAST_LOCK_GROUP_H_
#define HOLDFAST_LOCK_GROUP_H_

#include <asio/any_io_executor.hpp>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "lock/core/engine/engine.h"
#include "lock/core/nodes/node_connection.h"
#include "lock/notifications.h"
#include "net/clock.h"
#include "net/poll_set.h"
#include "redis/wire/link.h"

namespace holdfast::detail {

struct ConnectionOptions {
  core::ConnectionPolicy policy = {};
  wire::LinkOptions link = {};
};

// Returns a connection that uses sockets and timers on `strand`.
std::shared_ptr<core::NodeConnection> MakeConnection(const asio::any_io_executor& strand, int node,
                                                     std::shared_ptr<core::Locator> locator,
                                                     std::string_view tag,
                                                     ConnectionOptions options,
                                                     core::NodeConnection::Listener& listener);

// Passes the engine's commands to the connections, and their events to the engine. A client has one
// group, or on a cluster one for each group of seats. Only for the client's strand.
class LockGroup final : public core::Transport,
                        public core::NodeConnection::Listener,
                        public Notifications::Owner,
                        public net::PollSet::Asker {
 public:
  class Owner {
   public:
    // Called after each call of the engine, which may have changed its next timer, its requests
    // and its witnesses.
    virtual void AfterCall(LockGroup& group) = 0;
    // An exception left an engine in an undefined state: calls Abandon() of all groups.
    virtual void OnException() = 0;

   protected:
    ~Owner() = default;
  };

  // `routes` has one route for each node of the engine.
  LockGroup(Owner& owner, net::PollSet& polls, core::EngineOptions options,
            std::vector<wire::Route> routes, const ConnectionOptions& connection,
            const asio::any_io_executor& strand);
  LockGroup(const LockGroup&) = delete;
  LockGroup& operator=(const LockGroup&) = delete;

  // Runs `call(engine, now)`. Every call of the engine must go through this function. An exception
  // ends the client: all its locks are lost, and its connections are closed.
  template <class Call>
  void Enter(Call&& call) {
    const std::uint64_t callbacks = engine_->callbacks();
    if (options_.observer != nullptr) polls_.LookAtTheClock();  // An observer may take long.
    try {
      call(*engine_, polls_.now());
      // A closed client may be destroyed before the end of the turn, so its calls fail at once.
      if (closed_) engine_->SendPending(polls_.now());
    } catch (...) {
      owner_.OnException();
      throw;
    }
    if (engine_->callbacks() != callbacks) polls_.AwaitHandlers();
    owner_.AfterCall(*this);
  }

  const core::Engine& engine() const { return *engine_; }

  void Start();
  // Avoids long pauses between tries to restore broken connections, until `until`.
  void Hurry(core::TimePoint until);
  // Ends the current pauses between such tries.
  void Reconnect();
  void Close();
  // Tells all holders that their locks are lost, and all callers that the client was closed. Later
  // calls fail at once.
  void Abandon();

  // Returns true if Ask() must be called and the caller has to schedule it, which is told once.
  bool TakeAskRequest() {
    return (engine_->has_pending() || awaits_one_) && !std::exchange(asks_, true);
  }

 private:
  bool Send(int node, std::span<const core::Tag> tags, const core::ScriptCall& call, bool urgent,
            core::TimePoint now) override;
  void Hurry(int node, core::TimePoint until) override;
  void Listen(int node, const std::string& channel) override;
  void OnListening(int node, bool listening) override;
  void OnNotification(int node, std::string_view text, bool persisted) override;
  void OnConnecting(int node, core::NodeProblem missing) override;
  void OnReady(int node, const core::HandshakeResult& handshake) override;
  void OnDown(int node, core::NodeProblem problem) override;
  void OnReply(int node, core::Tag tag, core::ReplyView reply) override;
  void OnAnswers(int node, core::Pipeline::Answers& answers) override;
  void OnNoReply(int node, core::Tag tag) override;
  void OnOldClientsChecked(int node, bool found) override {
    engine_->OnOldClientsChecked(node, found);
  }
  std::uint64_t Random() override;
  void Ask() override;
  void ChooseAwaited();
  std::string TagOf(int node) const {
    return options_.admission.tags.empty() ? "" : options_.admission.tags[node];
  }

  Owner& owner_;
  net::PollSet& polls_;
  const core::EngineOptions options_;
  const asio::any_io_executor strand_;
  const ConnectionOptions connection_options_;
  net::SystemRandomness randomness_;
  net::SystemWallClock wall_clock_;
  std::optional<core::Engine> engine_;  // Always has a value.
  std::vector<wire::Route> routes_;
  std::vector<std::shared_ptr<core::NodeConnection>> connections_;
  std::shared_ptr<Notifications> notifications_;  // Null until a caller waits in a queue.
  bool closed_ = false;
  bool abandoned_ = false;
  bool asks_ = false;        // Ask() is scheduled.
  bool awaits_one_ = false;  // Wakes up only for the deciding node.
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_GROUP_H_

// The connection to one server for all kinds of commands.
#ifndef HOLDFAST_REDIS_WIRE_SESSION_H_
#define HOLDFAST_REDIS_WIRE_SESSION_H_

#include <asio/any_io_executor.hpp>
#include <asio/steady_timer.hpp>
#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/ring.h"
#include "base/time.h"
#include "holdfast/endpoint.h"
#include "holdfast/redis_options.h"
#include "holdfast/reply.h"
#include "redis/core/auth.h"
#include "redis/core/errors.h"
#include "redis/core/locator.h"
#include "redis/wire/link.h"

namespace holdfast::wire {

using Replies = absl::InlinedVector<Reply, 1>;

// The callback for the result of a unit. One of the two functions is set, and is called once, on
// the strand, never inside the call that sends the unit.
struct ReplyCallback {
  // `done` gets either a reply for each command, including error replies, or a status as described
  // in holdfast/redis_errors.h.
  absl::AnyInvocable<void(absl::StatusOr<Replies>)> done = {};
  // For a user's handler of a single command. An error reply becomes a status. The handlers of all
  // replies that were read together are called from one posted handler, outside of the library's
  // own work.
  absl::AnyInvocable<void(absl::StatusOr<Reply>)> one = {};

  explicit operator bool() const { return done || one; }
};

// Turns `waiter` into one with `done`, for code that has to see the replies before the user does.
ReplyCallback ForReplies(const asio::any_io_executor& strand, ReplyCallback waiter);

// Commands that are sent together, without other commands in between.
struct CommandBatch {
  std::string bytes = {};
  std::size_t commands = 1;
  core::TimePoint deadline = {};
  ReplyCallback waiter = {};
};

// Is notified of connection events, on the strand. Must not call the session.
using EventSink = std::function<void(ConnectionEvent)>;

struct SessionOptions {
  LinkOptions link = {};
  core::LoginOptions login = {};
  ReconnectStrategy reconnect = {};  // Must not be empty.
  bool offline_queue = true;
  // If false, units wait for the first connection only. When a connection fails, unsent units fail,
  // too, and until the next connection no more are taken.
  bool keep_queued = true;
  std::size_t max_queued = 0;
  core::milliseconds ping_interval{0};  // 0: never.
  bool connect_event_at_start = false;  // As RedisOptions::connect_event_at_start.
  // Connects anew when the server has become a replica, because its name may lead to the new master
  // by then. Of the addresses of a host name, prefers one that is not a replica.
  bool follows_master = false;
};

// Keeps a connection open, by the rules of RedisOptions. Units are sent in order. When the
// connection breaks, units that were passed to the kernel, even in part, fail; the others wait for
// the next connection. Nothing is sent twice. Lives on one strand, `executor`.
//
// Before the session leaves a server for the new master (`follows_master`), it waits for the last
// replies. New units wait for the next connection.
class Session final : public std::enable_shared_from_this<Session>, private Link::Owner {
 public:
  Session(const asio::any_io_executor& executor, SessionOptions options,
          std::shared_ptr<core::Locator> locator, EventSink on_event);
  ~Session();

  void Start();

  void Send(CommandBatch unit);

  // Takes no further units, and ends once the last unit was answered, failed, or ran out of time.
  void Quit();
  // Closes the connection, because a reply violated the protocol in a way that only the caller can
  // see.
  void Break(const std::string& why);
  // Ends at once. All units fail.
  void Disconnect();

  // These may be called from any thread. Open: connected, or trying to connect. Ready: logged in.
  bool is_open() const { return state() != State::kIdle && state() != State::kEnded; }
  bool is_connected() const { return state() == State::kLoggingIn || is_ready(); }
  bool is_ready() const { return state() == State::kReady; }
  // From when the server counts as unavailable; kNever if it does not. A first connection that is
  // still being made is no outage, nor is a refused login or certificate.
  core::TimePoint away_from() const { return away_from_.load(std::memory_order_relaxed); }

 private:
  enum class State { kIdle, kWaiting, kConnecting, kLoggingIn, kReady, kEnded };

  State state() const { return state_.load(std::memory_order_relaxed); }
  void Connect();
  void Dial();
  void OnRole(core::ReplyView reply);
  void SetReady();

  absl::Status Refusal() const;
  absl::Status NotSentInTime() const;
  absl::Status NoAnswerInTime() const;
  void OnFailure(absl::Status error);
  void Decide(const ReconnectDecision& decision);
  void OnReplica(std::string_view error);
  void LeaveIfDrained();
  void End(absl::Status status);
  void FailSent(const absl::Status& status);
  void FailQueued(const absl::Status& status);
  void EndIfDrained();

  void Answer(ReplyCallback waiter, absl::StatusOr<Replies> replies);
  void ScheduleDelivery();
  void DeliverAnswers();

  void Watch(core::TimePoint deadline);
  void OnDeadline();
  void SchedulePing();
  void OnPingTime();
  void Tell(ConnectionEvent::Kind kind, absl::Status error = {}, core::milliseconds pause = {});

  // Link::Owner
  void OnOpen() override;
  void OnNotYet(const core::NodeProblem& problem) override;
  void OnLoggedIn() override;
  void BeforeWrite() override;
  void OnReply(core::Tag tag, core::ReplyView reply) override;
  void OnEnd(core::NodeProblem problem) override;
  void OnNoReply(core::Tag) override {}  // OnEnd() has answered the waiters.

  struct Sent {
    std::size_t commands = 1;
    core::TimePoint deadline;
    ReplyCallback waiter;  // Empty once it was called.
    Replies replies;
  };
  struct Answered {
    absl::AnyInvocable<void(absl::StatusOr<Reply>)> one = {};
    absl::StatusOr<Reply> reply;
  };

  const asio::any_io_executor executor_;
  const SessionOptions options_;
  const std::shared_ptr<core::Locator> locator_;
  const EventSink on_event_;

  std::atomic<State> state_ = State::kIdle;
  std::atomic<core::TimePoint> away_from_ = core::kNever;
  bool quitting_ = false;
  int retries_ = 0;
  Endpoint endpoint_;   // The last answer of the locator.
  std::string server_;  // The name for messages.
  core::SearchForMaster search_;
  std::vector<std::string> replicas_;  // The addresses at which this attempt has met replicas.
  std::optional<ReconnectDecision> leaving_;  // Set while the last replies are awaited.
  bool changing_server_ = false;  // From leaving the server to the end of the next attempt.
  absl::Status last_error_;       // Why the session is not ready, or has ended.
  std::shared_ptr<Link> link_;    // Null until the server is found, and after a failure.
  std::deque<CommandBatch> queue_;
  std::deque<Sent> sent_;
  core::Ring<Answered> answered_;  // DeliverAnswers() is scheduled while there are any.
  core::TimePoint last_reply_;
  core::TimePoint watched_ = core::kNever;
  asio::steady_timer retry_timer_;
  asio::steady_timer deadline_timer_;
  asio::steady_timer ping_timer_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SESSION_H_

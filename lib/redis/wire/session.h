// The connection to one server for all kinds of commands.
#ifndef HOLDFAST_REDIS_WIRE_SESSION_H_
#define HOLDFAST_REDIS_WIRE_SESSION_H_

#include <asio/any_io_executor.hpp>
#include <atomic>
#include <cstddef>
#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/functional/any_invocable.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/ring.h"
#include "base/time.h"
#include "holdfast/command.h"
#include "holdfast/redis_options.h"
#include "holdfast/reply.h"
#include "redis/core/errors.h"
#include "redis/wire/reconnect_loop.h"

namespace holdfast::wire {

using Replies = absl::InlinedVector<Reply, 1>;

// The callback for the result of a CommandBatch. One of the two functions is set, and is called
// once, on the strand, never inside the call that sends the unit.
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

// A *unit*: commands that are sent together, without other commands in between.
struct CommandBatch {
  void Add(const Command& command) {
    command.AppendTo(bytes);
    ++commands;
  }

  std::string bytes = {};
  std::size_t commands = 0;
  core::TimePoint deadline = {};
  ReplyCallback waiter = {};
  std::size_t parts_of_last_reply = 1;    // For ReplyLimits::For().
  std::vector<std::string> scripts = {};  // The digests of those that it runs, for HasScript().
};

// Is notified of connection events, on the strand. It may read the state of the session, but must
// not change it. That is not asserted, because it would need a check in every function.
using EventSink = std::function<void(ConnectionEvent)>;

// Keeps a connection open, by the rules of RedisOptions. Units are sent in order. When the
// connection breaks, units that were passed to the kernel, even in part, fail; the others wait for
// the next connection. Nothing is sent twice. Lives on one strand, `executor`, which cannot be
// asserted: see Link.
//
// Before the session leaves a server for the new master (`follows_master`), it waits for the last
// replies. New units wait for the next connection.
class Session final : public ReconnectLoop {
 public:
  Session(const asio::any_io_executor& executor, SessionOptions options,
          std::shared_ptr<core::Locator> locator, EventSink on_event);

  void Start() { Connect(); }

  void Send(CommandBatch unit);

  // Whether the present connection has run the script with this digest.
  bool HasScript(const std::string& sha1) const { return is_ready() && scripts_.contains(sha1); }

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
  void OnRoleReply(core::ReplyView reply);
  void SetReady();

  absl::Status Refusal() const;
  absl::Status NotSentInTime() const;
  absl::Status NoAnswerInTime() const;
  void NoteScripts(std::vector<std::string> scripts, const Reply& last_reply);
  void LeaveIfReplica(std::string_view error);
  void LeaveIfDrained();
  void End(absl::Status status);
  void FailSent(const absl::Status& status);
  void FailQueued(const absl::Status& status);
  void EndIfDrained();

  void Answer(ReplyCallback waiter, absl::StatusOr<Replies> replies);
  void ScheduleDelivery();
  void DeliverAnswers();

  void SchedulePing();
  void OnPingTime();
  void Notify(ConnectionEvent::Kind kind, absl::Status error = {}, core::milliseconds pause = {});

  // ReconnectLoop
  void OnAttemptStarted() override;
  void OnFailure(absl::Status error) override;
  void OnRetryScheduled(core::milliseconds pause) override;
  void OnGiveUp(const absl::Status& error) override { End(error); }
  void OnDeadline() override;
  void OnOpen() override;
  void OnNotYet(const core::NodeProblem& problem) override;
  void OnLoggedIn() override;
  void BeforeWrite() override;
  void OnReply(core::Tag tag, core::ReplyView reply) override;

  struct SentUnit {
    std::size_t commands = 1;
    core::TimePoint deadline;
    ReplyCallback waiter;  // Empty once it was called.
    std::vector<std::string> scripts;
    Replies replies;
  };
  struct Answered {
    absl::AnyInvocable<void(absl::StatusOr<Reply>)> one = {};
    absl::StatusOr<Reply> reply;
  };

  const EventSink on_event_;

  std::atomic<core::TimePoint> away_from_ = core::kNever;
  bool reconnecting_ = false;  // See SessionOptions::awaits_reconnect.
  bool quitting_ = false;
  core::SearchForMaster search_;
  std::vector<std::string> replicas_;  // The addresses at which this attempt has met replicas.
  std::optional<ReconnectDecision> leaving_;  // Set while the last replies are awaited.
  bool changing_server_ = false;    // From leaving the server to the end of the next attempt.
  std::deque<CommandBatch> queue_;  // Not yet passed to the link.
  std::deque<SentUnit> sent_;       // Passed to the present link, and not fully answered.
  core::Ring<Answered> answered_;   // DeliverAnswers() is scheduled while there are any.
  absl::flat_hash_set<std::string> scripts_;  // See HasScript().
  core::TimePoint last_reply_;
  core::TimePoint last_write_;
  net::StrandAlarm ping_timer_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SESSION_H_

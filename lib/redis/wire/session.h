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
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "absl/container/flat_hash_set.h"
#include "absl/container/inlined_vector.h"
#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "base/time.h"
#include "holdfast/command.h"
#include "holdfast/detail/completion.h"
#include "holdfast/detail/recycled.h"
#include "holdfast/redis_options.h"
#include "holdfast/reply.h"
#include "redis/core/errors.h"
#include "redis/wire/reconnect_loop.h"

namespace holdfast::wire {

using Commands = absl::InlinedVector<Command, 1>;
using KeyList = absl::InlinedVector<std::string, 1>;
using Replies = absl::InlinedVector<Reply, 1>;

// Is called once, on the strand, never inside the call that sends the commands. It gets either a
// reply for each command, including error replies, or a status as described in
// holdfast/redis_errors.h. It runs inside the library's work, so it must not throw.
using ReplyCallback = detail::Completion<absl::StatusOr<Replies>>;

// A *unit*: commands that are sent together, without other commands in between.
struct CommandBatch {
  void Add(Command command) { commands.push_back(std::move(command)); }

  Commands commands = {};
  core::TimePoint deadline = {};
  ReplyCallback done = {};
  std::size_t parts_of_last_reply = 1;    // For ReplyLimits::For().
  std::vector<std::string> scripts = {};  // The digests of those that it runs, for HasScript().
  // Keys that are deleted before the commands run, if the server allows it. One DEL serves all
  // units that are written together.
  KeyList deleted_first = {};
  // If the commands are independent, a place for the result of each. Those that were answered then
  // keep their replies when the others fail, and `done` gets none. It must live until then.
  std::span<absl::StatusOr<Reply>> results = {};
};

// Turns a reply into the result for the user: an error reply becomes a status.
absl::StatusOr<Reply> ResultOf(Reply reply);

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

  void Send(CommandBatch&& unit);

  // Whether the present connection has run the script with this digest.
  bool HasScript(const std::string& sha1) const { return is_ready() && scripts_.contains(sha1); }

  // Whether the connection is ready, and all units have been answered.
  bool is_idle() const { return is_ready() && queue_.empty() && sent_.empty() && !leaving_; }

  const std::string& server() const { return server_; }  // Its name, once it has been located.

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

  std::size_t CountUnitsToWrite() const;
  void WriteDeletes(std::size_t units, core::TimePoint due);
  void RepeatDelete(const Command& joined);
  void Write(CommandBatch& unit, core::TimePoint due);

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
    std::size_t missing_replies = 0;
    core::TimePoint deadline;
    ReplyCallback done;  // Empty once it was called.
    std::vector<std::string> scripts = {};
    std::span<absl::StatusOr<Reply>> results = {};  // Only those that are still missing.
    Replies replies = {};
  };
  template <class Unit>
  using Units = std::deque<Unit, detail::RecyclingAllocator<Unit>>;

  const EventSink on_event_;

  std::atomic<core::TimePoint> away_from_ = core::kNever;
  bool reconnecting_ = false;  // See SessionOptions::awaits_reconnect.
  bool quitting_ = false;
  core::SearchForMaster search_;
  std::vector<std::string> replicas_;  // The addresses at which this attempt has met replicas.
  std::optional<ReconnectDecision> leaving_;  // Set while the last replies are awaited.
  bool changing_server_ = false;  // From leaving the server to the end of the next attempt.
  Units<CommandBatch> queue_;     // Not yet passed to the link.
  Units<SentUnit> sent_;          // Passed to the present link, and not fully answered.
  bool joins_deletes_ = true;     // The present server has not refused a DEL with several keys.
  absl::flat_hash_set<std::string> scripts_;  // See HasScript().
  core::TimePoint last_reply_;
  core::TimePoint last_write_;
  net::StrandAlarm ping_timer_;
};

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_SESSION_H_

#include "redis/wire/session.h"

#include <algorithm>
#include <asio/post.hpp>
#include <ranges>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "redis/core/errors.h"
#include "redis/core/reply.h"

namespace holdfast::wire {
namespace {

using core::TimePoint;
using detail::MayBeExecuted;
using detail::NotSent;
using Kind = ConnectionEvent::Kind;

// The size at which a write is sent. Later units stay in the queue until then.
constexpr std::size_t kWriteBytes = std::size_t{1} << 20;

// A connection that has broken is usually back within this time.
constexpr core::milliseconds kReconnectTime{250};

// After such a pause, one more system call does not matter.
constexpr core::milliseconds kIdleTime{10};

// A program may make up new scripts forever, and newer servers keep only 500 of them.
constexpr std::size_t kMostScripts = 250;

// Takes the callback and the places for results from a unit, to report its error later.
struct FailedUnit {
  template <class Unit>
  explicit FailedUnit(Unit& unit)
      : done(std::move(unit.done)), results(std::exchange(unit.results, {})) {}

  void Tell(const absl::Status& error) {
    std::ranges::fill(results, error);
    if (done) done(error);
  }

  ReplyCallback done;
  std::span<absl::StatusOr<Reply>> results;
};

// Takes the callbacks of the units whose time is over.
template <class Units>
std::vector<FailedUnit> TakeLate(Units& units, TimePoint now) {
  std::vector<FailedUnit> late;
  for (auto& unit : units) {
    if (unit.done && unit.deadline <= now) late.emplace_back(unit);
  }
  return late;
}

// A server refuses a whole DEL if its ACL denies one key, or if the keys are in several slots, for
// which a proxy may have the code ERR.
bool MayAcceptFewerKeys(const Reply& reply) {
  const std::string_view error = reply.is_error() ? reply.text() : "";
  if (error.contains("'del'") || core::LacksCommand(error)) return false;
  return core::IsDenial(error) || error.starts_with("CROSSSLOT") || error.starts_with("ERR");
}

CommandBatch DeleteOf(std::string_view key, TimePoint deadline) {
  CommandBatch unit = {.deadline = deadline, .done = [](const absl::StatusOr<Replies>&) {}};
  unit.Add({"DEL", key});
  return unit;
}

}  // namespace

absl::StatusOr<Reply> ResultOf(Reply reply) {
  if (reply.is_error()) return reply.status();
  return reply;
}

Session::Session(const asio::any_io_executor& executor, SessionOptions options,
                 std::shared_ptr<core::Locator> locator, EventSink on_event)
    : ReconnectLoop(executor, std::move(options), std::move(locator)),
      on_event_(std::move(on_event)),
      ping_timer_(executor) {
  last_error_ = absl::UnavailableError(server_ + ": not connected yet");
}

void Session::OnAttemptStarted() {
  replicas_.clear();
  if (options_.connect_event_at_start) Notify(Kind::kConnect);
}

void Session::OnOpen() {
  state_ = State::kLoggingIn;
  if (!options_.connect_event_at_start && replicas_.empty()) Notify(Kind::kConnect);
}

void Session::OnNotYet(const core::NodeProblem& problem) {
  ReconnectLoop::OnNotYet(problem);
  away_from_ = core::kLongAgo;
}

void Session::OnLoggedIn() {
  const bool has_choice = link_->has_more_addresses() || locator_->group();
  if (!options_.follows_master || !has_choice) return SetReady();
  core::PushCommand(link_->pipeline(), 0, net::Now() + options_.link.command_timeout,
                    {"INFO", "replication"});
  link_->ScheduleFlush();
}

// A server that does not report its role is taken for a master.
void Session::OnRoleReply(core::ReplyView reply) {
  if (!reply.text().contains("\nrole:slave")) return SetReady();
  if (!link_->has_more_addresses()) return link_->Fail({Vote::kDown, "it is a replica"});
  replicas_.push_back(link_->address());
  link_->Detach();
  Dial(replicas_);  // If no master can be reached, a replica still serves reads.
}

void Session::SetReady() {
  core::Assert(state() == State::kLoggingIn, "a session logs in before it is ready");
  core::Assert(sent_.empty(), "sent units end with their connection");
  core::Assert(!leaving_, "a new connection is not being left");
  state_ = State::kReady;
  away_from_ = core::kNever;
  changing_server_ = false;
  retries_ = 0;
  scripts_.clear();
  joins_deletes_ = true;
  last_reply_ = net::Now();
  Notify(Kind::kReady);
  SchedulePing();
  if (!queue_.empty()) link_->ScheduleFlush();
}

void Session::Send(CommandBatch&& unit) {
  core::Assert(!unit.commands.empty(), "a unit has a command");
  core::Assert(static_cast<bool>(unit.done), "a unit has a callback");
  core::Assert(unit.results.empty() || unit.results.size() == unit.commands.size(),
               "each command has a place for its result, or none has");
  const absl::Status refusal = Refusal();
  if (!refusal.ok()) {
    asio::post(executor_, [failed = FailedUnit(unit), refusal]() mutable { failed.Tell(refusal); });
    return;
  }
  WatchDeadline(unit.deadline);
  queue_.push_back(std::move(unit));
  if (state() == State::kReady) link_->ScheduleFlush();
}

// The reason to refuse a unit; OK to take it.
absl::Status Session::Refusal() const {
  if (state() == State::kEnded) return NotSent(last_error_);
  if (quitting_) return NotSent(absl::StatusCode::kCancelled, "the client was told to quit");
  if (state() == State::kReady) return absl::OkStatus();
  // Waiting does not help a user whom the server refuses.
  const bool denied = last_error_.code() == absl::StatusCode::kPermissionDenied;
  const bool is_first_attempt = is_open() && state() != State::kWaiting && retries_ == 0;
  const bool waits = options_.keep_queued || reconnecting_ || is_first_attempt;
  const bool queues = options_.offline_queue || changing_server_;
  if (!queues || !waits || denied) return NotSent(last_error_);
  if (queue_.size() < options_.max_queued) return absl::OkStatus();
  return NotSent(absl::StatusCode::kResourceExhausted,
                 server_ + ": " + std::to_string(queue_.size()) + " commands are waiting already");
}

void Session::BeforeWrite() {
  if (state() != State::kReady || leaving_ || queue_.empty()) return;
  const TimePoint now = net::Now();
  // A process that was frozen has not read the end of its idle connection yet.
  if (now >= last_write_ + kIdleTime && link_->IsClosedByPeer()) return;
  last_write_ = now;
  const TimePoint due = now + options_.link.command_timeout;
  std::size_t units = CountUnitsToWrite();
  WriteDeletes(units, due);
  for (; units > 0; --units) {
    Write(queue_.front(), due);
    queue_.pop_front();
  }
}

std::size_t Session::CountUnitsToWrite() const {
  std::size_t units = 0;
  std::size_t bytes = link_->pipeline().unwritten();
  for (const CommandBatch& unit : queue_) {
    if (bytes >= kWriteBytes) break;
    for (const Command& command : unit.commands) bytes += command.encoded_size();
    ++units;
  }
  return units;
}

// Deletes the keys of the first `units` in the queue, in front of them all.
void Session::WriteDeletes(std::size_t units, TimePoint due) {
  Command joined;
  for (const CommandBatch& unit : queue_ | std::views::take(units)) {
    for (const std::string& key : unit.deleted_first) {
      if (!joins_deletes_) {
        CommandBatch alone = DeleteOf(key, due);
        Write(alone, due);
      } else if (joined.empty()) {
        joined = {"DEL", key};
      } else {
        joined.Add(key);
      }
    }
  }
  if (joined.empty()) return;
  link_->pipeline().Add(joined, due);
  auto done = [this, joined = std::move(joined)](const absl::StatusOr<Replies>& replies) {
    const bool has_several_keys = joined.size() > 2;
    if (has_several_keys && replies.ok() && MayAcceptFewerKeys(replies->front())) {
      RepeatDelete(joined);
    }
  };
  sent_.push_back({.missing_replies = 1, .deadline = due, .done = std::move(done)});
}

// These DELs come after their units, which is better than none.
void Session::RepeatDelete(const Command& joined) {
  joins_deletes_ = false;
  const TimePoint deadline = net::Now() + options_.link.command_timeout;
  for (const std::string_view key : joined.words() | std::views::drop(1)) {
    Send(DeleteOf(key, deadline));
  }
}

void Session::Write(CommandBatch& unit, TimePoint due) {
  for (const Command& command : unit.commands) {
    const bool is_last = &command == &unit.commands.back();
    link_->pipeline().Add(command, due, is_last ? unit.parts_of_last_reply : 1);
  }
  sent_.push_back({.missing_replies = unit.commands.size(),
                   .deadline = unit.deadline,
                   .done = std::move(unit.done),
                   .scripts = std::move(unit.scripts),
                   .results = unit.results});
}

void Session::OnReply(core::Tag, core::ReplyView reply) {
  if (state() == State::kLoggingIn) return OnRoleReply(reply);
  if (options_.follows_master && reply.is_error()) LeaveIfReplica(reply.text());
  if (reply.is_error() && core::LacksReplicas(reply.text())) locator_->Recheck();
  core::Assert(state() == State::kReady, "only a ready session gets replies to units");
  core::Assert(!sent_.empty(), "each reply belongs to a sent unit");
  SentUnit& sent = sent_.front();
  if (sent.results.empty()) {
    sent.replies.push_back(detail::ReplyAccess::Copy(reply));
  } else {
    sent.results.front() = ResultOf(detail::ReplyAccess::Copy(reply));
    sent.results = sent.results.subspan(1);
  }
  if (options_.ping_interval.count() > 0) last_reply_ = net::Now();
  if (--sent.missing_replies > 0) return;
  if (!sent.scripts.empty()) NoteScripts(std::move(sent.scripts), sent.replies.back());
  ReplyCallback done = std::move(sent.done);
  absl::StatusOr<Replies> replies = std::move(sent.replies);
  sent_.pop_front();
  if (done) done(std::move(replies));
  EndIfDrained();
  LeaveIfDrained();
}

// Any error may mean that the server lacks a script. In a transaction, it is within the reply.
void Session::NoteScripts(std::vector<std::string> scripts, const Reply& last_reply) {
  const bool has_error = last_reply.is_error() || std::ranges::any_of(last_reply, &Reply::is_error);
  if (scripts_.size() >= kMostScripts) scripts_.clear();
  for (std::string& sha1 : scripts) {
    if (has_error) {
      scripts_.erase(sha1);
    } else {
      scripts_.insert(std::move(sha1));
    }
  }
}

// Prepares to leave the server for the new master, unless the reconnect strategy would give up: a
// replica still serves reads.
void Session::LeaveIfReplica(std::string_view error) {
  if (leaving_ || quitting_) return;
  if (!core::ShowsReplica(error)) return;
  if (!search_.IsDue(net::Now())) return;
  const absl::Status cause = core::StatusOf(endpoint_, {Vote::kDown, core::Printable(error)});
  ReconnectDecision decision = options_.reconnect(0, cause);
  if (!decision.pause()) return;
  last_error_ = cause;
  leaving_ = std::move(decision);
}

void Session::LeaveIfDrained() {
  if (!leaving_ || !sent_.empty() || state() != State::kReady) return;
  const ReconnectDecision decision = *std::exchange(leaving_, std::nullopt);
  link_->Detach();
  link_ = nullptr;
  ping_timer_.Cancel();
  changing_server_ = true;
  state_ = State::kWaiting;
  Notify(Kind::kError, last_error_);
  ApplyDecision(decision);
}

void Session::OnFailure(absl::Status error) {
  leaving_.reset();
  reconnecting_ = options_.awaits_reconnect && is_ready();
  // Without an offline queue, units wait for the first attempt at the new master only.
  const bool missed_new_master = changing_server_ && !options_.offline_queue;
  if (missed_new_master) changing_server_ = false;
  ping_timer_.Cancel();
  last_error_ = std::move(error);
  const TimePoint away_from = is_ready() ? net::Now() + kReconnectTime : core::kLongAgo;
  away_from_ = absl::IsUnavailable(last_error_) ? away_from : core::kNever;
  state_ = State::kWaiting;  // Before any callback, which may send more.
  Notify(Kind::kError, last_error_);
  FailSent(last_error_);
  if (quitting_) return End(last_error_);
  // Waiting does not help a user whom the server refuses.
  const bool denied = absl::IsPermissionDenied(last_error_);
  const bool keeps_queue = options_.keep_queued || reconnecting_;
  if (denied || !keeps_queue || missed_new_master) FailQueued(last_error_);
  RetryOrGiveUp();
}

void Session::OnRetryScheduled(core::milliseconds pause) {
  Notify(Kind::kReconnecting, last_error_, pause);
}

void Session::Quit() {
  quitting_ = true;
  if (leaving_) {
    core::Assert(state() == State::kReady, "only a ready session is leaving its server");
    // The last commands go to the present server.
    leaving_.reset();
    link_->ScheduleFlush();
  }
  EndIfDrained();
}

void Session::EndIfDrained() {
  if (!quitting_ || !queue_.empty()) return;
  for (const SentUnit& sent : sent_) {
    if (sent.done) return;  // Units without a callback ran out of time.
  }
  End(absl::CancelledError("the client was told to quit"));
}

void Session::Break(const std::string& why) {
  if (link_) link_->Fail({Vote::kError, why});
}

void Session::Disconnect() { End(absl::CancelledError("the client was disconnected")); }

void Session::End(absl::Status status) {
  if (state() == State::kEnded) return;
  const bool started = state() != State::kIdle;
  StopLoop(State::kEnded);
  last_error_ = std::move(status);
  ping_timer_.Cancel();
  FailSent(last_error_);
  FailQueued(last_error_);
  if (started) Notify(Kind::kEnd, last_error_);
}

void Session::FailSent(const absl::Status& status) {
  const absl::Status error = MayBeExecuted(status.code(), std::string(status.message()));
  for (SentUnit& sent : std::exchange(sent_, {})) FailedUnit(sent).Tell(error);
}

void Session::FailQueued(const absl::Status& status) {
  const absl::Status error = NotSent(status);
  for (CommandBatch& unit : std::exchange(queue_, {})) FailedUnit(unit).Tell(error);
}

void Session::OnDeadline() {
  const TimePoint now = net::Now();
  std::vector<FailedUnit> unsent = TakeLate(queue_, now);
  std::erase_if(queue_, [](const CommandBatch& unit) { return !unit.done; });
  for (FailedUnit& unit : unsent) unit.Tell(NotSentInTime());
  // Timed-out units stay in `sent_`, so that their late replies are not matched to other units.
  for (FailedUnit& unit : TakeLate(sent_, now)) unit.Tell(NoAnswerInTime());
  for (const CommandBatch& unit : queue_) WatchDeadline(unit.deadline);
  for (const SentUnit& sent : sent_) {
    if (sent.done) WatchDeadline(sent.deadline);
  }
  EndIfDrained();
}

absl::Status Session::NotSentInTime() const {
  if (state() != State::kReady) return NotSent(last_error_);
  return NotSent(absl::StatusCode::kDeadlineExceeded,
                 server_ + ": too many commands in front of it");
}

absl::Status Session::NoAnswerInTime() const {
  return MayBeExecuted(absl::StatusCode::kDeadlineExceeded, server_ + ": no answer in time");
}

void Session::SchedulePing() {
  if (options_.ping_interval.count() == 0) return;
  core::nanoseconds pause = last_reply_ + options_.ping_interval - net::Now();
  // The time has passed if a command is under way, whose reply also shows that the server lives.
  if (pause.count() <= 0) pause = options_.ping_interval;
  ping_timer_.Set(pause, [this, self = shared_from_this()] {
    if (state() == State::kReady) OnPingTime();
  });
}

void Session::OnPingTime() {
  const TimePoint now = net::Now();
  if (sent_.empty() && now >= last_reply_ + options_.ping_interval) {
    last_reply_ = now;
    CommandBatch ping;
    ping.Add("PING");
    ping.deadline = now + options_.link.command_timeout;
    ping.done = [](const absl::StatusOr<Replies>&) {};  // The link watches for the reply.
    Send(std::move(ping));
  }
  SchedulePing();
}

void Session::Notify(Kind kind, absl::Status error, core::milliseconds pause) {
  ConnectionEvent event;
  event.kind = kind;
  event.server = server_;
  event.error = std::move(error);
  event.retries = retries_;
  event.pause = pause;
  on_event_(std::move(event));
}

}  // namespace holdfast::wire

#include "redis/wire/session.h"

#include <algorithm>
#include <asio/post.hpp>
#include <utility>

#include "absl/cleanup/cleanup.h"
#include "base/assert.h"
#include "base/status.h"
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

// Turns the only reply into the result for the user: an error reply becomes a status.
absl::StatusOr<Reply> OnlyReplyOf(absl::StatusOr<Replies> replies) {
  RETURN_IF_ERROR(replies.ok() ? replies->front().status() : replies.status());
  return std::move(replies->front());
}

// Takes the waiters whose time is over.
template <class Units>
std::vector<ReplyCallback> TakeLate(Units& units, TimePoint now) {
  std::vector<ReplyCallback> late;
  for (auto& unit : units) {
    if (unit.waiter && unit.deadline <= now) late.push_back(std::exchange(unit.waiter, {}));
  }
  return late;
}

}  // namespace

ReplyCallback ForReplies(const asio::any_io_executor& strand, ReplyCallback waiter) {
  if (!waiter.one) return waiter;
  ReplyCallback made;
  made.done = [strand, one = std::move(waiter.one)](absl::StatusOr<Replies> replies) mutable {
    asio::post(strand, [one = std::move(one), reply = OnlyReplyOf(std::move(replies))]() mutable {
      one(std::move(reply));
    });
  };
  return made;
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
  last_reply_ = net::Now();
  Notify(Kind::kReady);
  SchedulePing();
  if (!queue_.empty()) link_->ScheduleFlush();
}

void Session::Send(CommandBatch unit) {
  core::Assert(unit.commands > 0, "a unit has a command");
  core::Assert((unit.waiter.done == nullptr) != (unit.waiter.one == nullptr),
               "a unit has one callback");
  if (unit.waiter.one) core::Assert(unit.commands == 1, "`one` is for a single command");
  const absl::Status refusal = Refusal();
  if (!refusal.ok()) {
    asio::post(executor_, [this, self = shared_from_this(), waiter = std::move(unit.waiter),
                           refusal]() mutable { Answer(std::move(waiter), refusal); });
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
  core::Pipeline& pipeline = link_->pipeline();
  const TimePoint due = now + options_.link.command_timeout;
  while (!queue_.empty() && pipeline.unwritten() < kWriteBytes) {
    CommandBatch& unit = queue_.front();
    pipeline.Append(unit.bytes, unit.commands, 0, due, unit.parts_of_last_reply);
    sent_.push_back(
        {unit.commands, unit.deadline, std::move(unit.waiter), std::move(unit.scripts), {}});
    queue_.pop_front();
  }
}

void Session::OnReply(core::Tag, core::ReplyView reply) {
  if (state() == State::kLoggingIn) return OnRoleReply(reply);
  if (options_.follows_master && reply.is_error()) LeaveIfReplica(reply.text());
  if (reply.is_error() && core::LacksReplicas(reply.text())) locator_->Recheck();
  core::Assert(state() == State::kReady, "only a ready session gets replies to units");
  core::Assert(!sent_.empty(), "each reply belongs to a sent unit");
  SentUnit& sent = sent_.front();
  sent.replies.push_back(detail::ReplyAccess::Copy(reply));
  if (options_.ping_interval.count() > 0) last_reply_ = net::Now();
  if (sent.replies.size() < sent.commands) return;
  if (!sent.scripts.empty()) NoteScripts(std::move(sent.scripts), sent.replies.back());
  ReplyCallback waiter = std::move(sent.waiter);
  Replies replies = std::move(sent.replies);
  sent_.pop_front();
  if (waiter) Answer(std::move(waiter), std::move(replies));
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

void Session::Answer(ReplyCallback waiter, absl::StatusOr<Replies> replies) {
  if (waiter.done) return waiter.done(std::move(replies));
  core::Assert(waiter.one != nullptr, "a unit is answered once");
  if (answered_.empty()) ScheduleDelivery();
  absl::StatusOr<Reply> reply = OnlyReplyOf(std::move(replies));
  if (!reply.ok() && !options_.expects_cluster) reply = detail::WithClusterAdvice(reply.status());
  answered_.push_back({std::move(waiter.one), std::move(reply)});
}

void Session::ScheduleDelivery() {
  asio::post(executor_, [this, self = shared_from_this()] { DeliverAnswers(); });
}

void Session::DeliverAnswers() {
  // An exception of a user's handler goes to the caller of the executor's run(). The other handlers
  // are called later.
  const absl::Cleanup deliver_rest = [this] {
    if (!answered_.empty()) ScheduleDelivery();
  };
  while (!answered_.empty()) {
    Answered next = answered_.pop_front();
    next.one(std::move(next.reply));
  }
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
    if (sent.waiter) return;  // Units without a waiter ran out of time.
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
  for (SentUnit& sent : std::exchange(sent_, {})) {
    if (sent.waiter) Answer(std::move(sent.waiter), error);
  }
}

void Session::FailQueued(const absl::Status& status) {
  const absl::Status error = NotSent(status);
  for (CommandBatch& unit : std::exchange(queue_, {})) Answer(std::move(unit.waiter), error);
}

void Session::OnDeadline() {
  const TimePoint now = net::Now();
  std::vector<ReplyCallback> unsent = TakeLate(queue_, now);
  std::erase_if(queue_, [](const CommandBatch& unit) { return !unit.waiter; });
  for (ReplyCallback& waiter : unsent) Answer(std::move(waiter), NotSentInTime());
  // Timed-out units stay in `sent_`, so that their late replies are not matched to other units.
  for (ReplyCallback& waiter : TakeLate(sent_, now)) Answer(std::move(waiter), NoAnswerInTime());
  for (const CommandBatch& unit : queue_) WatchDeadline(unit.deadline);
  for (const SentUnit& sent : sent_) {
    if (sent.waiter) WatchDeadline(sent.deadline);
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
    ping.waiter.done = [](const absl::StatusOr<Replies>&) {};  // The link watches for the reply.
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

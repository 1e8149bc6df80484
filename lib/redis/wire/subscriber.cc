#include "redis/wire/subscriber.h"

#include <algorithm>
#include <asio/post.hpp>
#include <string>

#include "base/text.h"
#include "redis/core/errors.h"

namespace holdfast::wire {
namespace {

using core::TimePoint;
using detail::MayBeExecuted;
using detail::NotSent;
using Push = core::Subscriptions::Push;

// The number of elements of the largest push, which `reply_limits` must allow.
constexpr std::size_t kPushElements = 5;

SessionOptions ForPushes(SessionOptions options) {
  std::size_t& elements = options.link.reply_limits.elements;
  elements = std::max(elements, kPushElements);
  return options;
}

}  // namespace

Subscriber::Subscriber(const asio::any_io_executor& executor, const SessionOptions& options,
                       std::shared_ptr<core::Locator> locator, bool sharded)
    : ReconnectLoop(executor, ForPushes(options), std::move(locator)), subscriptions_(sharded) {}

void Subscriber::Subscribe(std::shared_ptr<Listener> listener, const Channels& channels,
                           TimePoint deadline, Done done) {
  const absl::Status refusal = Refusal();
  if (!refusal.ok()) return done(refusal);
  const Id id = ++last_id_;
  listener->id = id;
  entries_.emplace(id, Entry{std::move(listener), deadline, std::move(done)});
  WatchDeadline(deadline);
  if (subscriptions_.Add(id, channels.names(), channels.patterns())) return Confirm(id);
  if (state() == State::kReady) return link_->ScheduleFlush();
  if (state() != State::kIdle) return;
  last_error_ = absl::UnavailableError("not connected yet");
  retries_ = 0;
  Connect();
}

// Waiting does not help a user whom the server refuses.
absl::Status Subscriber::Refusal() const {
  if (!end_.ok()) return NotSent(end_);
  const bool fails = state() == State::kWaiting || state() == State::kConnecting;
  if (!fails || !absl::IsPermissionDenied(last_error_)) return absl::OkStatus();
  return NotSent(last_error_);
}

void Subscriber::Unsubscribe(const Listener& listener) {
  // The entry is destroyed last, because the destructor of the user's handler may call this object.
  const auto entry = entries_.extract(listener.id);
  subscriptions_.Remove(listener.id);
  if (state() == State::kReady) link_->ScheduleFlush();
  CloseIfUnused();
}

void Subscriber::End(const absl::Status& why) {
  if (!end_.ok()) return;
  end_ = why;
  RejectAll(why);
  Close();
}

void Subscriber::Confirm(Id id) {
  const auto entry = entries_.find(id);
  if (entry == entries_.end()) return;
  if (entry->second.done) return std::exchange(entry->second.done, nullptr)(absl::OkStatus());
  const std::shared_ptr<Listener> listener = entry->second.listener;
  if (!listener->closed) listener->handler.OnGap();
}

void Subscriber::Reject(Id id, const absl::Status& error) {
  auto found = entries_.extract(id);
  if (found.empty()) return;
  Entry entry = std::move(found.mapped());
  subscriptions_.Remove(id);
  if (entry.done) return entry.done(error);
  NotifyEnd(std::move(entry.listener), error);
}

void Subscriber::RejectAll(const absl::Status& error) {
  RejectWaiting(error);
  while (!entries_.empty()) Reject(entries_.begin()->first, error);
}

void Subscriber::RejectWaiting(const absl::Status& error) {
  std::vector<Id> waiting;
  for (const auto& [id, entry] : entries_) {
    if (entry.done) waiting.push_back(id);
  }
  const absl::Status not_sent = NotSent(error);
  for (const Id id : waiting) Reject(id, not_sent);
}

// Posted, so that no code of the user runs inside a call of the library.
void Subscriber::NotifyEnd(std::shared_ptr<Listener> listener, const absl::Status& end) {
  asio::post(executor_, [listener = std::move(listener), end] {
    if (!listener->closed) listener->handler.OnEnd(end);
  });
}

void Subscriber::OnLoggedIn() {
  state_ = State::kReady;
  retries_ = 0;
  overdue_ = false;
  link_->pipeline().ExpectPushes();
  subscriptions_.Connected(net::Now());
  link_->ScheduleFlush();
}

// This is no failure, so the reconnect strategy has no say. The old subscriptions stay on the
// server until the new ones are confirmed, because a lock's queue skips a client that has none.
void Subscriber::OnLoginOutdated() {
  replaced_ = std::exchange(link_, nullptr)->DetachSocket();
  subscriptions_.Disconnected();
  Connect();
}

void Subscriber::OnFailure(absl::Status error) {
  subscriptions_.Disconnected();
  replaced_.Reset();
  last_error_ = std::move(error);
  state_ = State::kWaiting;
  if (absl::IsPermissionDenied(last_error_)) {
    RejectWaiting(last_error_);
    if (entries_.empty()) return Close();
  }
  RetryOrGiveUp();
}

void Subscriber::OnGiveUp(const absl::Status& error) {
  RejectAll(error);
  Close();
}

void Subscriber::CloseIfUnused() {
  if (entries_.empty()) Close();
}

void Subscriber::Close() {
  StopLoop(State::kIdle);
  replaced_.Reset();
  subscriptions_.Disconnected();
}

void Subscriber::BeforeWrite() {
  if (state() != State::kReady || subscriptions_.idle()) return;
  link_->pipeline().Append(subscriptions_.TakeCommands(net::Now()));
  WatchDeadline(subscriptions_.quiet_since() + options_.link.command_timeout);
}

void Subscriber::OnPush(core::ReplyView view) {
  const auto self = shared_from_this();
  const Push push = subscriptions_.OnPush(view, net::Now());
  switch (push.kind) {
    case Push::Kind::kMessage:
      return Deliver(push);
    case Push::Kind::kConfirmed:
      replaced_.Reset();
      for (const Id id : push.ids) Confirm(id);
      return;
    case Push::Kind::kRefused:
      return Refuse(push);
    case Push::Kind::kNothing:
      return;
    case Push::Kind::kUnknown:
      return link_->Fail({Vote::kError, "protocol error: among the messages came \"" +
                                            core::Printable(push.text) + "\""});
  }
}

// A handler may subscribe, unsubscribe, and end the client.
void Subscriber::Deliver(const Push& push) {
  if (push.ids.empty()) return;
  const Message message = {.channel = std::string(push.channel),
                           .pattern = std::string(push.pattern),
                           .payload = std::string(push.text)};
  for (const Id id : push.ids) {
    const auto entry = entries_.find(id);
    if (entry == entries_.end()) continue;
    const std::shared_ptr<Listener> listener = entry->second.listener;
    if (!listener->closed) listener->handler.OnMessage(message);
  }
}

void Subscriber::Refuse(const Push& push) {
  const absl::Status error =
      detail::WithContext(endpoint_.name(), detail::ErrorReplyStatus(push.text));
  // A busy server will accept the subscriptions later, on the next connection; so will the master
  // that a slot has moved to.
  const bool later = absl::IsUnavailable(error) || push.text.starts_with("MOVED ");
  if (later) return link_->Fail({Vote::kDown, core::Printable(push.text)});
  for (const Id id : push.ids) Reject(id, error);
  if (state() == State::kReady) link_->ScheduleFlush();
  CloseIfUnused();
}

// The deadlines are those of new subscriptions, and that of a silent server.
void Subscriber::OnDeadline() {
  const TimePoint now = net::Now();
  RejectLate(now);
  if (entries_.empty()) return Close();
  if (state() == State::kReady) WatchServer(now);
  for (const auto& [id, entry] : entries_) {
    if (entry.done) WatchDeadline(entry.deadline);
  }
}

void Subscriber::RejectLate(TimePoint now) {
  std::vector<Id> late;
  for (const auto& [id, entry] : entries_) {
    if (entry.done && entry.deadline <= now) late.push_back(id);
  }
  const absl::Status error = state() == State::kReady
                                 ? MayBeExecuted(absl::StatusCode::kDeadlineExceeded,
                                                 endpoint_.name() + ": not confirmed in time")
                                 : NotSent(last_error_);
  for (const Id id : late) Reject(id, error);
  if (!late.empty() && state() == State::kReady) link_->ScheduleFlush();
}

// If the server disappears without closing the connection, a subscriber would wait for ever. So a
// silent server is sent a PING.
void Subscriber::WatchServer(TimePoint now) {
  const TimePoint ping_time = subscriptions_.quiet_since() + IdleTime();
  if (subscriptions_.awaits_answer()) return WatchForAnswer(now);
  if (!subscriptions_.idle()) return;  // BeforeWrite() sets the timer.
  if (now < ping_time) return WatchDeadline(ping_time);
  subscriptions_.Ping();
  link_->ScheduleFlush();
}

void Subscriber::WatchForAnswer(TimePoint now) {
  if (link_->are_pushes_paused()) {
    overdue_ = false;  // The link does not read, so the server may have answered.
    return WatchDeadline(now + core::milliseconds(1));
  }
  const core::milliseconds timeout = options_.link.command_timeout;
  const TimePoint due = subscriptions_.quiet_since() + timeout;
  const bool overdue = due <= now;
  if (overdue && overdue_) {
    return link_->Fail({Vote::kNoAnswer, "silent for " + core::FormatDuration(timeout)});
  }
  // After a slow handler, or a stop of the process, replies may still be unread. They get one turn
  // of the loop.
  overdue_ = overdue;
  WatchDeadline(overdue ? now + core::milliseconds(1) : due);
}

core::milliseconds Subscriber::IdleTime() const {
  if (options_.ping_interval.count() > 0) return options_.ping_interval;
  return std::max(core::milliseconds(1'000), options_.link.command_timeout / 2);
}

}  // namespace holdfast::wire

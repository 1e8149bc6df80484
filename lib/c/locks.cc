#include "c/locks.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <utility>

#include "c/options.h"
#include "holdfast/detail/admin_calls.h"
#include "holdfast/errors.h"

namespace holdfast::c {
namespace {

constexpr std::size_t kMostNotices = 32;
constexpr char kClosed[] = "the client was closed";

absl::Status Lost(std::string_view name, std::string_view why) {
  return MakeError(name, {.kind = Failure::Kind::kLost, .summary = std::string(why)});
}

absl::Status NotHeld(holdfast_lock number) {
  return Lost("lock " + std::to_string(number), "it was released before, or was not acquired");
}

absl::Status Cancelled() { return absl::CancelledError("the wait for the lock was cancelled"); }

auto TellDone(Caller caller) {
  return [caller = std::move(caller)](absl::Status status) {
    caller.Tell(HOLDFAST_EVENT_DONE, std::move(status));
  };
}

}  // namespace

absl::Status Locks::Open(Config config) {
  auto thread = detail::IoThread::Start();
  if (!thread.ok()) return thread.status();
  configured_ = config.lock;
  notices_.assign(config.notices.begin(), config.notices.end());
  // The pointer owns nothing: Close() waits until the observer is no longer called.
  config.locks.observer = {std::shared_ptr<void>(), static_cast<Log*>(this)};
  auto client = Client::Create((*thread)->io().get_executor(), std::move(config.locks));
  if (!client.ok()) return client.status();
  client_ = *std::move(client);
  thread_ = *std::move(thread);
  thread_->Stay();
  return absl::OkStatus();
}

void Locks::Close() {
  std::call_once(closed_, [this] {
    std::shared_ptr<detail::IoThread> thread;  // Its destructor waits, after the mutex is free.
    const std::lock_guard guard(mutex_);
    if (thread_ == nullptr) return;
    while (!calls_.empty()) {
      Call& call = *calls_.begin()->second;
      if (call.lock) call.lock->SetOutcome(kClosed);
      if (call.watched) ReportLoss(call, kClosed);
      Remove(call.number);
    }
    asio::post(thread_->io(), [this] { std::exchange(client_, std::nullopt)->Close(); });
    thread = std::move(thread_);
  });
}

absl::StatusOr<holdfast_lock> Locks::Acquire(Names names, const holdfast_options* given,
                                             Caller caller) {
  const absl::StatusOr<AcquireOptions> options = ToAcquireOptions(given, configured_);
  if (!options.ok()) return options.status();
  const auto call = std::make_shared<Call>();
  call->caller = std::move(caller);
  const std::lock_guard guard(mutex_);
  if (thread_ == nullptr) return absl::CancelledError(kClosed);
  call->number = ++last_number_;
  DeliverNotices(*call);
  calls_.emplace(call->number, call);
  asio::post(thread_->io(), [this, call, names = std::move(names), how = *options]() mutable {
    Begin(call, std::move(names), how);
  });
  return call->number;
}

// As in RunOnce, a job's record is first restored on nodes that have lost it.
void Locks::Begin(const CallPtr& call, Names names, const AcquireOptions& options) {
  if (!options.firing || names.list().size() != 1) return Send(call, std::move(names), options);
  const std::string job = names.list().front();
  auto send = [this, call, job, options] { Send(call, job, options); };
  // The acquire reports the same cause as a failure here.
  auto done = [send, executor = client_->get_executor()](const absl::Status& /*ignored*/) {
    asio::post(executor, send);
  };
  detail::AdminCalls::SyncJob(*client_, job, std::nullopt, "", std::move(done));
}

void Locks::Send(const CallPtr& call, Names names, const AcquireOptions& options) {
  if (const std::lock_guard guard(mutex_); !calls_.contains(call->number)) {
    return call->caller.Tell(HOLDFAST_EVENT_DONE, Cancelled());
  }
  auto done = [this, call](absl::StatusOr<Lock> result) { OnResult(*call, std::move(result)); };
  client_->Acquire(std::move(names), options,
                   asio::bind_cancellation_slot(call->cancel.slot(), std::move(done)));
}

void Locks::OnResult(Call& call, absl::StatusOr<Lock> result) {
  absl::Status status = result.status();
  const std::lock_guard guard(mutex_);
  if (!result.ok()) {
    calls_.erase(call.number);
  } else if (calls_.contains(call.number)) {
    call.lock = *std::move(result);
    call.watched = watched_.emplace(call.lock->name(), &call);
  } else {
    result->NotRun();  // The destructor of `result` releases the lock.
    status = Cancelled();
  }
  call.caller.Tell(HOLDFAST_EVENT_DONE, std::move(status));
}

absl::Status Locks::Extend(holdfast_lock number, std::chrono::milliseconds ttl, Caller caller) {
  const std::lock_guard guard(mutex_);
  Lock* const lock = Find(number);
  if (lock == nullptr) return NotHeld(number);
  lock->Extend(ttl, TellDone(std::move(caller)));
  return absl::OkStatus();
}

absl::Status Locks::Release(holdfast_lock number, const char* outcome, Caller caller) {
  const std::lock_guard guard(mutex_);
  Lock* const lock = Find(number);
  if (lock != nullptr) {
    if (outcome != nullptr) lock->SetOutcome(outcome);
    lock->Release(TellDone(std::move(caller)));
  }
  Remove(number);
  return lock == nullptr ? NotHeld(number) : absl::OkStatus();
}

void Locks::Cancel(holdfast_lock number) {
  const std::lock_guard guard(mutex_);
  if (Lock* const lock = Find(number)) lock->NotRun();
  Remove(number);
}

// The event names the lock only by its name, which several readers or permits may have.
void Locks::OnLost(const LockEvent& event, std::string_view why) {
  const std::lock_guard guard(mutex_);
  for (auto [next, end] = watched_.equal_range(event.name); next != end;) {
    Call& call = *(next++)->second;
    if (call.lock->valid_for().count() == 0) ReportLoss(call, why);
  }
}

void Locks::Write(std::string line) {
  const std::lock_guard guard(mutex_);
  if (notices_.size() >= kMostNotices) notices_.pop_front();
  notices_.push_back(std::move(line));
  for (const auto& [number, call] : calls_) {
    if (!call->lock) return DeliverNotices(*call);
  }
}

Lock* Locks::Find(holdfast_lock number) {
  const auto found = calls_.find(number);
  return found != calls_.end() && found->second->lock ? &*found->second->lock : nullptr;
}

void Locks::Unwatch(Call& call) {
  if (call.watched) watched_.erase(*std::exchange(call.watched, std::nullopt));
}

void Locks::ReportLoss(Call& call, std::string_view why) {
  Unwatch(call);
  call.caller.Tell(HOLDFAST_EVENT_LOST, Lost(call.lock->name(), why));
}

// Releases the lock in the background, or cancels the wait for it.
void Locks::Remove(holdfast_lock number) {
  const auto removed = calls_.extract(number);
  if (removed.empty()) return;
  const CallPtr& call = removed.mapped();
  Unwatch(*call);
  if (call->lock) return call->lock.reset();
  asio::post(thread_->io(), [call] { call->cancel.emit(asio::cancellation_type::terminal); });
}

void Locks::DeliverNotices(const Call& call) {
  for (; !notices_.empty(); notices_.pop_front()) {
    call.caller.queue->Push({HOLDFAST_EVENT_NOTICE, 0, absl::UnknownError(notices_.front())});
  }
}

}  // namespace holdfast::c

#include "bindings/c/locks.h"

#include <algorithm>
#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <utility>

#include "base/status.h"
#include "holdfast/detail/admin_calls.h"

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

// A job's default wait usually ends during the quarantine, before the servers can refuse the run.
absl::Status WithQuarantineAdvice(const absl::Status& status) {
  const Failure failure = GetFailure(status).value_or(Failure());
  const bool in_quarantine =
      std::ranges::count(failure.votes, Vote::kQuarantined, &NodeVote::vote) > 0;
  if (!IsNoQuorum(status) || !in_quarantine || failure.refused_up_to) return status;
  return core::Reworded(status, status.code(),
                        std::string(status.message()) +
                            ". To run the job after the quarantine, set its option `unknown` to "
                            "run, which risks a repeat");
}

// The first report of a loss has the precise reason.
auto TellDone(Caller caller, absl::Status loss) {
  return [caller = std::move(caller), loss = std::move(loss)](const absl::Status& status) {
    caller.Tell(HOLDFAST_EVENT_DONE, loss.ok() ? status : loss);
  };
}

absl::Status TakenTooLate(std::string_view name) {
  return MakeError(name, {Failure::Kind::kUndecided, "the program took its grant too late"});
}

absl::Status StatusOf(const Inspection& inspection) {
  using State = LockVerdict::State;
  const LockVerdict& lock = inspection.verdict;
  if (lock.state == State::kFree || lock.state == State::kSplit) return absl::OkStatus();
  if (lock.state != State::kUnknown) {
    return MakeError(lock.name, {Failure::Kind::kHeld, "it is held", lock.holder, lock.remaining});
  }
  std::string why = "too few servers can tell who holds it";
  for (const NodeView& view : inspection.nodes) {
    const std::string& reason = view.admission.empty() ? view.reason : view.admission;
    if (view.denied) return absl::PermissionDeniedError(view.node + ": " + reason);
    if (!reason.empty()) why += "; " + view.node + ": " + reason;
  }
  return MakeError(lock.name, {Failure::Kind::kNoQuorum, why});
}

}  // namespace

absl::Status Locks::Open(Config config, Caller program, bool asks_password) {
  ASSIGN_OR_RETURN(auto thread, detail::IoThread::Start());
  program_ = std::move(program);
  const auto ask = std::bind_front(&Locks::AskPassword, shared_from_this());
  if (asks_password) config.locks.credentials = ask;  // Close() ends this cycle of owners.
  configured_ = config.lock;
  has_configured_ttl_ = config.sets_lock_ttl;
  notices_.assign(config.notices.begin(), config.notices.end());
  config.locks.setting_style = SettingStyle::kKeys;
  config.locks.prefix_check.setting = "`keyPrefix` in a configuration of Holdfast's own format";
  // The pointer owns nothing: Close() waits until the observer is no longer called.
  config.locks.observer = {std::shared_ptr<void>(), static_cast<Log*>(this)};
  config.locks.metric_label = [this](std::string_view name) {
    const auto found = labels_.find(name);
    return found == labels_.end() ? "" : found->second;
  };
  ASSIGN_OR_RETURN(client_, Client::Create(thread->io().get_executor(), std::move(config.locks)));
  drop_timer_.emplace(thread->io(), Time::max());
  thread_ = std::move(thread);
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
      if (call.taken) call.lock->SetOutcome(kClosed);
      if (call.watched) ReportLoss(call, kClosed);
      Remove(call.number);
    }
    asio::post(thread_->io(), [this] {
      drop_timer_.reset();
      std::exchange(client_, std::nullopt)->Close();
    });
    thread = std::move(thread_);
  });
  program_.Tell(HOLDFAST_EVENT_DONE, absl::OkStatus());
}

// Runs on a thread of its own.
absl::StatusOr<Credentials> Locks::AskPassword(const Endpoint& server) {
  std::unique_lock guard(mutex_);
  const std::uint64_t tag = ++last_number_;
  auto answer = password_requests_[tag].get_future();
  guard.unlock();
  if (program_.queue->Push({HOLDFAST_EVENT_PASSWORD, tag, absl::UnknownError(server.name())})) {
    answer.wait_for(std::chrono::seconds(30));
  }
  GivePassword(tag, absl::DeadlineExceededError("the password function gave no result in 30 s"));
  return answer.get();
}

// Only the first answer counts.
void Locks::GivePassword(std::uint64_t tag, absl::StatusOr<Credentials> answer) {
  const std::lock_guard guard(mutex_);
  if (auto request = password_requests_.extract(tag)) request.mapped().set_value(std::move(answer));
}

absl::StatusOr<holdfast_lock> Locks::Acquire(Names names, const char* token, const char* label,
                                             const holdfast_options* given, Caller caller) {
  ASSIGN_OR_RETURN(const AcquireOptions options,
                   ToAcquireOptions(given, configured_, has_configured_ttl_));
  const auto call = std::make_shared<Call>();
  call->caller = std::move(caller);
  if (label != nullptr) call->label = label;
  const std::lock_guard guard(mutex_);
  if (thread_ == nullptr) return absl::CancelledError(kClosed);
  call->number = ++last_number_;
  DeliverNotices(*call);
  calls_.emplace(call->number, call);
  const auto key = token == nullptr ? std::nullopt : std::optional<std::string>(token);
  asio::post(thread_->io(), [this, call, key, names = std::move(names), how = options]() mutable {
    if (key) return Attach(call, std::move(names), *key, how.ttl);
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
  const bool skips = options.firing && options.firing->unknown == Unknown::kSkip;
  const bool labeled = !call->label.empty() && !names.list().empty();
  const auto label = labeled ? labels_.emplace(names.list().front(), call->label) : labels_.end();
  auto done = [this, call, skips, label, ttl = options.ttl](absl::StatusOr<Lock> result) {
    if (label != labels_.end()) labels_.erase(label);
    if (skips && !result.ok()) result = WithQuarantineAdvice(result.status());
    OnResult(call, ttl, std::move(result));
  };
  client_->Acquire(std::move(names), options,
                   asio::bind_cancellation_slot(call->cancel.slot(), std::move(done)));
}

// The extension proves the token, and tells for how long the lock is valid.
void Locks::Attach(const CallPtr& call, Names names, std::string_view token, Ttl ttl) {
  absl::StatusOr<Lock> attached = client_->Attach(std::move(names), token);
  if (!attached.ok()) return OnResult(call, ttl, attached.status());
  const auto lock = std::make_shared<Lock>(*std::move(attached));
  lock->Extend(ttl, [this, call, ttl, lock](const absl::Status& status) {
    if (status.ok()) return OnResult(call, ttl, std::move(*lock));
    lock->Detach();  // The program may try again.
    OnResult(call, ttl, status);
  });
}

void Locks::OnResult(const CallPtr& call, Ttl ttl, absl::StatusOr<Lock> result) {
  Event event = {HOLDFAST_EVENT_DONE, call->caller.tag, result.status()};
  const std::lock_guard guard(mutex_);
  if (!result.ok()) {
    calls_.erase(call->number);
  } else if (calls_.contains(call->number)) {
    call->lock = *std::move(result);
    call->drop_at = Time::clock::now() + ttl;
    ScheduleDrop(call->drop_at);
    event.on_take = [self = shared_from_this(), call] { return self->HandOver(*call); };
  } else {
    result->NotRun();  // The destructor of `result` releases the lock.
    event.status = Cancelled();
  }
  call->caller.queue->Push(std::move(event));
}

void Locks::ScheduleDrop(Time time) {
  if (time >= drop_timer_->expiry()) return;
  drop_timer_->expires_at(time);
  drop_timer_->async_wait([this](std::error_code cancelled) {
    if (!cancelled && drop_timer_) DropUntakenGrants();
  });
}

// Otherwise a hung program, or a closed event loop, would keep a lock that it cannot release.
void Locks::DropUntakenGrants() {
  std::vector<std::optional<Lock>> dropped;  // They are released after the mutex is free.
  const std::lock_guard guard(mutex_);
  drop_timer_->expires_at(Time::max());
  for (auto next = calls_.begin(); next != calls_.end();) {
    const CallPtr call = (next++)->second;
    if (call->drop_at > Time::clock::now()) {
      ScheduleDrop(call->drop_at);
    } else {
      call->loss = TakenTooLate(call->lock->name());
      dropped.push_back(Remove(call->number));
    }
  }
}

// A program that was blocked or stopped takes its grant late, and must not enter with a lost lock.
absl::Status Locks::HandOver(Call& call) {
  const std::lock_guard guard(mutex_);
  if (!call.lock) return call.loss.ok() ? Cancelled() : call.loss;
  if (call.lock->valid_for().count() == 0) return TakenTooLate(Remove(call.number)->name());
  call.taken = true;
  call.watched = watched_.emplace(call.lock->name(), &call);
  if (!program_.queue) call.drop_at = Time::max();  // Otherwise at its first use, in Find().
  return absl::OkStatus();
}

absl::Status Locks::Extend(holdfast_lock number, std::chrono::milliseconds ttl, Caller caller) {
  const std::lock_guard guard(mutex_);
  Lock* const lock = Find(number);
  if (lock == nullptr) return NotHeld(number);
  lock->Extend(ttl, TellDone(std::move(caller), calls_.at(number)->loss));
  return absl::OkStatus();
}

absl::Status Locks::Release(holdfast_lock number, const char* outcome, Caller caller) {
  const std::lock_guard guard(mutex_);
  Lock* const lock = Find(number);
  if (lock != nullptr) {
    const bool succeeded = outcome == nullptr || std::string_view(outcome) == "ok";
    if (succeeded && lock->valid_for().count() == 0) outcome = "lock lost";
    if (outcome != nullptr) lock->SetOutcome(outcome);
    lock->Release(TellDone(std::move(caller), calls_.at(number)->loss));
  }
  Remove(number);
  return lock == nullptr ? NotHeld(number) : absl::OkStatus();
}

void Locks::Cancel(holdfast_lock number) {
  const std::lock_guard guard(mutex_);
  if (Lock* const lock = Find(number)) lock->NotRun();
  Remove(number);
}

absl::Status Locks::Detach(holdfast_lock number, char* token) {
  const std::lock_guard guard(mutex_);
  Lock* const lock = Find(number);
  if (lock == nullptr) return NotHeld(number);
  token[lock->Detach().copy(token, HOLDFAST_TOKEN_SIZE - 1)] = '\0';
  Remove(number);
  return absl::OkStatus();
}

absl::Status Locks::Inspect(std::string name, Caller caller) {
  const auto done = [caller = std::move(caller)](const absl::StatusOr<Inspection>& result) {
    caller.Tell(HOLDFAST_EVENT_DONE, result.ok() ? StatusOf(*result) : result.status());
  };
  const std::lock_guard guard(mutex_);
  if (thread_ == nullptr) return absl::CancelledError(kClosed);
  asio::post(thread_->io(), [this, name = std::move(name), done] { client_->Inspect(name, done); });
  return absl::OkStatus();
}

absl::StatusOr<Stats> Locks::GetStats() {
  const auto result = std::make_shared<std::promise<absl::StatusOr<Stats>>>();
  const auto done = [result](absl::StatusOr<Stats> stats) { result->set_value(std::move(stats)); };
  std::unique_lock guard(mutex_);
  if (thread_ == nullptr) return absl::CancelledError(kClosed);
  asio::post(thread_->io(), [this, done] { client_->GetStats(done); });
  guard.unlock();
  return result->get_future().get();
}

void Locks::Listen(std::shared_ptr<Queue> queue) {
  const std::lock_guard guard(listener_mutex_);
  listener_ = std::move(queue);
}

void Locks::Announce(holdfast_event_type type, std::string_view name,
                     std::chrono::nanoseconds time) {
  const auto microseconds = static_cast<std::uint64_t>(time.count() / 1'000);
  const std::lock_guard guard(listener_mutex_);
  if (listener_) listener_->Push({type, microseconds, absl::UnknownError(core::ToAbsl(name))});
}

void Locks::OnAcquired(const LockEvent& event, std::chrono::nanoseconds took, int attempts) {
  Log::OnAcquired(event, took, attempts);
  Announce(HOLDFAST_EVENT_LOCK_ACQUIRED, event.name, took);
}

void Locks::OnReleased(const LockEvent& event, const absl::Status& status) {
  const auto type = IsLost(status) ? HOLDFAST_EVENT_LOCK_LOST : HOLDFAST_EVENT_LOCK_RELEASED;
  Announce(type, event.name, event.held);
}

// The event names the lock only by its name, which several readers or permits may have.
void Locks::OnLost(const LockEvent& event, std::string_view why) {
  Announce(HOLDFAST_EVENT_LOCK_LOST, event.name, event.held);
  const std::lock_guard guard(mutex_);
  for (auto [next, end] = watched_.equal_range(event.name); next != end;) {
    Call& call = *(next++)->second;
    if (call.lock->valid_for().count() > 0) continue;
    LogOf(call).Notify("lost the lock " + std::string(Lost(event.name, why).message()));
    ReportLoss(call, why);
  }
}

void Locks::Write(std::string line) {
  const std::lock_guard guard(mutex_);
  notices_.push_back(std::move(line));
  // A caller that waits is sure to read its queue soon. A holder is not.
  for (const bool holds : {false, true}) {
    for (const auto& [number, call] : calls_) {
      if (call->taken == holds && DeliverNotices(*call)) return;
    }
  }
  if (notices_.size() > kMostNotices) notices_.pop_front();
}

Lock* Locks::Find(holdfast_lock number) {
  const auto found = calls_.find(number);
  if (found == calls_.end() || !found->second->taken) return nullptr;
  found->second->drop_at = Time::max();
  return &*found->second->lock;
}

void Locks::Unwatch(Call& call) {
  if (call.watched) watched_.erase(*std::exchange(call.watched, std::nullopt));
}

void Locks::ReportLoss(Call& call, std::string_view why) {
  Unwatch(call);
  call.loss = Lost(call.lock->name(), why);
  call.caller.Tell(HOLDFAST_EVENT_LOST, call.loss);
}

// Cancels the wait for the lock, or returns the lock, whose destructor releases it.
std::optional<Lock> Locks::Remove(holdfast_lock number) {
  const auto removed = calls_.extract(number);
  if (removed.empty()) return {};
  const CallPtr& call = removed.mapped();
  Unwatch(*call);
  if (call->lock && !call->taken) call->lock->NotRun();
  if (call->lock) return std::exchange(call->lock, std::nullopt);
  asio::post(thread_->io(), [call] { call->cancel.emit(asio::cancellation_type::terminal); });
  return {};
}

bool Locks::DeliverNotices(const Call& call) {
  while (!notices_.empty() && LogOf(call).Notify(notices_.front())) notices_.pop_front();
  return notices_.empty();
}

}  // namespace holdfast::c

#include "bindings/c/native_client.h"

#include <future>
#include <string_view>
#include <utility>

#include "base/status.h"
#include "bindings/c/errors.h"
#include "holdfast/detail/client_access.h"
#include "lock/client_state.h"
#include "lock/core/run_outcome.h"

namespace holdfast::c {
namespace {

// Returns the handler of an operation on a lock. An earlier `loss` has the more precise reason.
auto FinishUnlessLost(Receiver receiver, absl::Status loss) {
  return [receiver = std::move(receiver), loss = std::move(loss)](const absl::Status& status) {
    receiver.Finish(loss.ok() ? status : loss);
  };
}

}  // namespace

NativeClient::NativeClient(std::shared_ptr<Queue> client_queue)
    : client_queue_(std::move(client_queue)),
      locks_(std::make_shared<LockTable>(client_queue_)),
      reporter_(std::make_shared<Reporter>(locks_)),
      passwords_(std::make_shared<PasswordRequests>(client_queue_)),
      acquire_calls_(locks_) {}

absl::Status NativeClient::Open(Config config, bool asks_password) {
  defaults_ = {.options = config.lock,
               .sets_ttl = config.sets_lock_ttl,
               .lifts_max_hold = config.lifts_lock_max_hold,
               .style = config.locks.setting_style,
               .atomize_wait = config.atomize.wait};
  ReportNotices(std::move(config.notices));

  ASSIGN_OR_RETURN(auto thread, detail::IoThread::Start(config.locks.busy_poll));
  ASSIGN_OR_RETURN(client_, Client::Create(thread->io().get_executor(),
                                           WithOwnHooks(std::move(config.locks), asks_password)));
  const detail::MutexLock guard(mutex_);
  thread_ = thread;

  // The loop is running already, and only its handlers may use these objects.
  const auto open_in_loop = [this, &thread](auto done) {
    acquire_calls_.Open(*client_, thread->io());
    done(detail::ClientAccess::StateOf(*client_).NewSocketsDescriptor());
  };
  ASSIGN_OR_RETURN(auto sockets, thread_->Await<absl::StatusOr<net::UniqueFd>>(open_in_loop));
  sockets_ = std::make_shared<const MarkedFd>(std::move(sockets));
  client_loop_ = {.loop = thread_->loop(), .sockets = sockets_};
  return absl::OkStatus();
}

void NativeClient::ReportNotices(std::vector<std::string> notices) {
  for (std::string& notice : notices) {
    if (client_queue_ != nullptr) {
      client_queue_->PushNotice(notice);
    } else {
      locks_->AddNotice(std::move(notice));
    }
  }
}

absl::Status NativeClient::CheckUsable() const {
  if (forked()) return net::ForkedError();
  const std::shared_ptr<const MarkedFd> sockets = client_loop_.sockets.lock();
  return sockets == nullptr ? absl::OkStatus() : StopLoopUnlessOk(sockets->Check());
}

absl::Status NativeClient::CheckUsableCheaply() const {
  if (forked()) return net::ForkedError();
  const std::shared_ptr<const MarkedFd> sockets = client_loop_.sockets.lock();
  return sockets == nullptr ? absl::OkStatus() : StopLoopUnlessOk(sockets->CheckCheaply());
}

// Without its descriptors, the loop's wait fails at once, so its thread would use a whole CPU.
absl::Status NativeClient::StopLoopUnlessOk(absl::Status status) const {
  if (status.ok()) return status;
  if (const auto loop = client_loop_.loop.lock()) loop->io().stop();
  return status;
}

ClientOptions NativeClient::WithOwnHooks(ClientOptions options, bool asks_password) {
  options.prefix_check.setting = "`keyPrefix` in the configuration or the file of HOLDFAST_CONFIG";
  options.observer = reporter_;
  options.metric_label = [this](std::string_view name) { return acquire_calls_.LabelOf(name); };
  if (asks_password) {
    options.credentials = [passwords = passwords_](const Endpoint& server) {
      return passwords->Ask(server);
    };
  }
  return options;
}

void NativeClient::Close() {
  // A second thread waits here for the first.
  std::call_once(closed_, [this] { ReleaseAllAndStop(); });
  if (client_queue_ != nullptr) client_queue_->Push({.type = HOLDFAST_EVENT_DONE, .tag = 0});
}

void NativeClient::ReleaseAllAndStop() {
  detail::MutexLock guard(mutex_);
  if (!is_open()) return;
  locks_->Clear();
  loop().Submit(Kind::kOther, [this] {
    acquire_calls_.Close();
    client_->Close();
    client_.reset();
  });
  sockets_ = nullptr;
  std::shared_ptr<detail::IoThread> thread = std::move(thread_);
  guard.unlock();
  thread.reset();       // This waits until the loop has no work left.
  passwords_->Close();  // Only now, because the last releases may need a new connection.
}

std::shared_ptr<DrivingQueue> NativeClient::NewDrivingQueue() const {
  return std::make_shared<DrivingQueue>(client_loop_);
}

absl::Status NativeClient::CheckTakeover(const Names& names, std::string_view token,
                                         const CallOptions& options) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return ClosedError();
  AcquireOptions acquire = options.acquire;
  acquire.owner = options.owner;
  return detail::ClientAccess::StateOf(*client_)
      .GroupForTakeover(names.list(), token, acquire)
      .status();
}

absl::StatusOr<holdfast_lock> NativeClient::Acquire(AcquireRequest request) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return ClosedError();
  const holdfast_lock number =
      locks_->Add({.queue = request.receiver.queue(),
                   .tag = request.receiver.tag(),
                   .needs_confirmation = request.options.needs_confirmation,
                   .max_hold_if_forgotten = request.options.max_hold_if_forgotten});
  request.receiver.Begin(loop(), Kind::kOther);
  loop().Submit(Kind::kOther, [this, number, request = std::move(request)]() mutable {
    acquire_calls_.Start(number, std::move(request));
  });
  return number;
}

absl::Status NativeClient::Extend(holdfast_lock number, std::chrono::milliseconds ttl,
                                  Receiver receiver) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return NotHeldError(number);
  detail::IoLoop& io_loop = loop();
  const bool exists = locks_->Use(number, [&](Lock& lock, const absl::Status& loss) {
    receiver.Begin(io_loop, Kind::kOther);
    lock.Extend(ttl, FinishUnlessLost(std::move(receiver), loss));
  });
  return exists ? absl::OkStatus() : NotHeldError(number);
}

absl::Status NativeClient::End(holdfast_lock number, detail::LockEnd end, const char* outcome,
                               Receiver receiver) {
  const detail::MutexLock guard(mutex_);
  std::optional<LockTable::RemovedLock> removed = locks_->Remove(number);
  if (!removed) {
    CancelLocked(number);  // The call may still wait for its lock.
    return NotHeldError(number);
  }
  detail::ClientAccess::SetRunEnd(removed->lock,
                                  {.result = outcome == nullptr ? "" : outcome, .is_from_c = true});
  receiver.Begin(loop(), Kind::kRelease);
  std::shared_ptr<const LockTable::Ending> ending;
  if (removed->lock.kept()) {
    ending = locks_->ExpectEndNotices({.name = removed->lock.name(), .queue = receiver.queue()});
  }
  auto finish = FinishUnlessLost(std::move(receiver), std::move(removed->loss));
  auto done = [ending, finish = std::move(finish)](const absl::Status& status) { finish(status); };
  auto end_lock = [lock = std::move(removed->lock), end, done = std::move(done)]() mutable {
    if (end == detail::LockEnd::kFinish) {
      lock.Finish(std::move(done));
    } else {
      lock.Release(std::move(done));
    }
  };
  loop().Submit(Kind::kRelease, std::move(end_lock));
  return absl::OkStatus();
}

absl::Status NativeClient::Break(std::string name, Receiver receiver) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return ClosedError();
  receiver.Begin(loop(), Kind::kOther);
  auto ending = locks_->ExpectEndNotices({.name = name, .queue = receiver.queue()});
  auto done = [ending, receiver = std::move(receiver)](const absl::StatusOr<BreakResult>& result) {
    receiver.Finish(result.ok() ? StatusOf(*result) : result.status());
  };
  auto remove = [this, done = std::move(done)](const absl::StatusOr<BreakPlan>& plan) {
    if (!client_) {
      done(ClosedError());
    } else if (!plan.ok()) {
      done(plan.status());
    } else {
      client_->Break(*plan, done);
    }
  };
  loop().Submit(Kind::kOther, [this, name = std::move(name), remove = std::move(remove)] {
    client_->PrepareBreak(name, remove);
  });
  return absl::OkStatus();
}

absl::Status NativeClient::Inspect(std::string name, Receiver receiver) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return ClosedError();
  receiver.Begin(loop(), Kind::kOther);
  auto done = [receiver = std::move(receiver)](const absl::StatusOr<Inspection>& result) {
    receiver.Finish(result.ok() ? StatusOf(*result) : result.status());
  };
  loop().Submit(Kind::kOther, [this, name = std::move(name), done = std::move(done)] {
    client_->Inspect(name, done);
  });
  return absl::OkStatus();
}

void NativeClient::Cancel(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  CancelLocked(number);
}

// A closed client has no entries.
void NativeClient::CancelLocked(holdfast_lock number) {
  if (!locks_->Abandon(number)) return;
  loop().Submit(Kind::kOther, [this, number] { acquire_calls_.Cancel(number); });
  loop().RequestTurn();
}

// A finalizer calls this, so the notice must not wake the program on the caller's thread.
void NativeClient::ReportForgotten(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  if (!is_open()) return;
  loop().Submit(Kind::kOther, [this, number] { locks_->LimitForgotten(number); });
  loop().RequestTurn();
}

absl::StatusOr<std::string> NativeClient::Detach(holdfast_lock number) {
  const detail::MutexLock guard(mutex_);
  std::optional<LockTable::RemovedLock> removed = locks_->Remove(number);
  if (!removed) return NotHeldError(number);
  return removed->lock.Detach();
}

absl::StatusOr<Stats> NativeClient::GetStats() {
  RETURN_IF_ERROR(CheckUsable());  // The wait below has no limit.
  const auto result = std::make_shared<std::promise<absl::StatusOr<Stats>>>();
  std::future<absl::StatusOr<Stats>> stats = result->get_future();
  const auto done = [result](absl::StatusOr<Stats> value) { result->set_value(std::move(value)); };
  detail::MutexLock guard(mutex_);
  if (!is_open()) return ClosedError();
  loop().Submit(Kind::kOther, [this, done] { client_->GetStats(done); });
  loop().RequestTurn();
  guard.unlock();
  return stats.get();
}

}  // namespace holdfast::c

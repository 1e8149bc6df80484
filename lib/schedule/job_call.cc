#include "schedule/job_call.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <system_error>

#include "absl/strings/str_cat.h"
#include "holdfast/sync/run_once.h"
#include "lock/client_state.h"
#include "net/async.h"
#include "net/background.h"

namespace holdfast::detail {

void JobCall::Begin() {
  entry_ = context_.setup.jobs->Find(attempt_.job);
  if (entry_ == nullptr) return End();
  // The board does the waiting for a previous run.
  const bool overlaps = entry_->options.overlap == Overlap::kAllow;
  const AcquireOptions acquire =
      ToAcquire(RunOnceOptions{.instant = attempt_.planned,
                               .overlap = overlaps ? Overlap::kAllow : Overlap::kSkip,
                               .wait = attempt_.wait,
                               .ttl = entry_->options.ttl,
                               .max_run = entry_->options.max_run});
  signal_.emplace(strand(), context_.stop);
  context_.setup.client.Acquire(
      attempt_.job, acquire,
      asio::bind_cancellation_slot(
          signal_->slot(), net::WeakHandler(strand(), weak_from_this(), &JobCall::OnAcquired)));
}

void JobCall::OnAcquired(absl::StatusOr<Lock> lock) {
  signal_.reset();
  if (!lock.ok()) {
    if (!IsAlreadyRun(lock.status())) error_ = std::string(lock.status().message());
    return End();
  }
  lock_ = *std::move(lock);
  // The job may have been replaced since the attempt began.
  if (!context_.driver.MayStart(attempt_.id) || context_.setup.jobs->Find(attempt_.job) != entry_ ||
      context_.stop.stop_requested()) {
    return Withdraw("it was too late when this host got the lock", false);
  }
  try {
    worker_ = context_.setup.make_worker();
  } catch (const std::system_error& error) {
    return Withdraw(absl::StrCat("cannot start a thread: ", error.what()), true);
  }
  StartRun();
}

void JobCall::Withdraw(std::string why, bool failed_start) {
  error_ = std::move(why);
  failed_start_ = failed_start;
  lock_->NotRun();
  lock_->Release(net::WeakHandler(strand(), weak_from_this(), &JobCall::OnWithdrawn));
}

void JobCall::StartRun() {
  started_ = {{.planned = attempt_.planned,
               .began = UnixNow(),
               .owner = OwnerOf(AdminCalls::StateOf(context_.setup.client).options()),
               .fence = lock_->fence(),
               .overlaps = entry_->options.overlap == Overlap::kAllow},
              std::string(lock_->token())};
  context_.driver.OnRun(attempt_.id, started_);
  event_ = {.job = attempt_.job,
            .planned = std::chrono::floor<std::chrono::seconds>(attempt_.planned),
            .late = attempt_.late,
            .fence = lock_->fence()};
  held_.emplace(*lock_);
  should_end_.emplace({context_.hurry, held_->lost()});
  run_.emplace(event_.planned, *held_, should_end_->token());
  began_ = std::chrono::steady_clock::now();
  CallFunction();
}

// The worker owns this object, too, because the function refers to it until it is destroyed.
void JobCall::CallFunction() {
  asio::post(worker_.strand, [self = shared_from_this()] { self->CallOnWorker(); });
}

// The worker also starts the release, because a callback of the user may block the loop.
void JobCall::CallOnWorker() {
  if (held_->valid_for().count() > 0) {
    return entry_->call(worker_.strand, *run_,
                        [self = shared_from_this()](const CallEnd& end) { self->OnReturned(end); });
  }
  // The executor was busy for so long that the function would start without its lock.
  if (retries_ == 0) {
    interrupted_ = true;
    event_.status = absl::CancelledError("the lock was lost before the job could start");
  }
  EndRun();
}

void JobCall::OnReturned(const CallEnd& end) {
  interrupted_ = WasInterrupted(end, run_->stop());
  event_.status = interrupted_ ? absl::CancelledError("the job was cancelled before its end")
                               : StatusOfCall(end, "the job");
  if (event_.status.ok() || retries_++ == entry_->options.retries) return EndRun();
  net::AwaitStop(
      strand(), {context_.stop, run_->stop()}, [self = shared_from_this()] { self->Retry(); },
      entry_->options.retry_delay);
}

void JobCall::Retry() {
  context_.stop.stop_requested() || run_->stop().stop_requested() ? EndRun() : CallFunction();
}

void JobCall::EndRun() {
  should_end_.reset();  // A release also fires lost().
  event_.took = std::chrono::steady_clock::now() - began_;
  event_.kind = event_.status.ok() ? JobEvent::Kind::kRan : JobEvent::Kind::kFailed;
  started_.run.ended = UnixNow();
  started_.run.outcome = OutcomeOf(event_.status);
  if (is_blameless() && held_->valid_for().count() == 0) {
    // The holder is warned within the last ttl.
    const JobOptions& options = entry_->options;
    const bool expired = options.max_run.count() > 0 && event_.took > options.max_run - options.ttl;
    started_.run.outcome = expired ? "max hold" : "lost";
  }
  lock_->SetOutcome(started_.run.outcome);
  lock_->Release(net::WeakHandler(strand(), weak_from_this(), &JobCall::OnReleased));
}

void JobCall::OnReleased(const absl::Status& released) {
  context_.driver.OnRun(attempt_.id, started_);
  if (const absl::Status lost = LossOf(attempt_.job, released); is_blameless() && !lost.ok()) {
    event_.kind = JobEvent::Kind::kLost;
    event_.status = lost;
  }
  asio::post(worker_.strand, [self = shared_from_this()] {
    self->context_.setup.jobs->Report(self->entry_.get(), self->event_);
    asio::post(self->strand(), [self] { self->End(); });
  });
}

void JobCall::End() {
  // Not left to the destructor, which might run on the worker's own thread.
  worker_.strand = nullptr;
  worker_.thread = nullptr;
  lock_.reset();
  context_.on_over(error_, failed_start_);
}

}  // namespace holdfast::detail

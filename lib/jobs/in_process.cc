#include "jobs/in_process.h"

#include <asio/bind_cancellation_slot.hpp>
#include <asio/post.hpp>
#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <system_error>
#include <utility>

#include "absl/status/statusor.h"
#include "absl/strings/str_cat.h"
#include "base/text.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/detail/held_call.h"
#include "holdfast/detail/stoppable.h"
#include "holdfast/errors.h"
#include "jobs/core/job_host.h"
#include "jobs/core/job_retries.h"
#include "jobs/core/job_time.h"
#include "jobs/scheduler_io.h"
#include "lock/client_state.h"
#include "lock/core/failure.h"
#include "lock/core/run_outcome.h"
#include "net/async.h"
#include "net/background.h"

namespace holdfast::detail {
namespace {

JobEvent EventWithoutRun(const std::string& job, core::JobTime planned, JobEvent::Kind kind,
                         const Failure& failure) {
  return {.kind = kind,
          .job = job,
          .planned = std::chrono::floor<std::chrono::seconds>(planned),
          .status = core::MakeFailure(job, failure)};
}

// One attempt of a scheduler at a scheduled run: acquires the lock, has a worker call the function,
// repeats a failed call, and records the outcome.
//
// The steps run one after another. Those from the call of the function to the start of the release
// run on the worker, and the others on the scheduler's strand. The InProcessScheduler keeps this
// object alive until `on_over` is called.
class InProcessRun : public std::enable_shared_from_this<InProcessRun> {
 public:
  struct Context {
    JobLoopSetup setup;
    SchedulerIo& scheduler;
    std::stop_token stop;  // Fires when the scheduler is asked to stop.
    // Fires when the stopping scheduler has waited for SchedulerOptions::patience. It asks the
    // job's function to return.
    std::stop_token patience_over;
    std::function<void()> on_started;  // Called once the scheduler knows that the run has started.
    // Called when the attempt is over. SchedulerCore::OnAttemptOver() describes the arguments.
    std::function<void(const std::string& error, bool failed_start)> on_over;
  };

  InProcessRun(Context context, core::JobAttempt attempt)
      : context_(std::move(context)), attempt_(std::move(attempt)) {}

  void Begin();

 private:
  Firing RunToAskFor() const;
  void OnAcquired(absl::StatusOr<Lock> lock);
  void Withdraw(std::string why, bool failed_start);
  void StartRun();
  void CallFunction();
  void CallOnWorker();
  void OnReturned(const CallEnd& end);
  void LogFailure();
  void Retry();
  void EndRun();
  void OnReleased(const absl::Status& released);
  void OnWithdrawn(const absl::Status&) { EndWithoutRun(); }
  void EndWithoutRun();
  void End();

  const asio::any_io_executor& strand() const { return context_.setup.strand; }

  const Context context_;
  const core::JobAttempt attempt_;
  std::shared_ptr<JobTable::Entry> entry_;
  std::optional<StopSignal> cancel_acquire_;  // Cancels the wait for the lock.
  std::optional<Lock> lock_;
  std::string error_;     // Why the run has not started.
  absl::Status refusal_;  // The error of the acquire, if that has failed.
  bool failed_start_ = false;

  // The members below are set once the run starts.
  JobWorker worker_;
  std::optional<Held> held_;
  // Asks the function to return, when the lock is lost or a stopping scheduler waits no longer.
  std::optional<net::AnyStop> stop_function_;
  std::optional<JobRun> run_;
  core::StartedRun started_run_;
  std::chrono::steady_clock::time_point began_at_;
  JobEvent event_;
  core::RunEnd end_;  // How the latest call of the function has ended.
};

void InProcessRun::Begin() {
  entry_ = context_.setup.jobs->Find(attempt_.job);
  if (entry_ == nullptr) {
    End();
    return;
  }
  const AcquireOptions acquire = {.ttl = entry_->options.ttl,
                                  .wait = attempt_.wait,
                                  .max_hold = entry_->options.max_run,
                                  .firing = RunToAskFor()};
  cancel_acquire_.emplace(strand(), context_.stop);
  context_.setup.client.Acquire(
      attempt_.job, acquire,
      asio::bind_cancellation_slot(
          cancel_acquire_->slot(),
          net::WeakHandler(strand(), weak_from_this(), &InProcessRun::OnAcquired)));
}

Firing InProcessRun::RunToAskFor() const {
  const JobOptions& options = entry_->options;
  Firing run = {
      .instant = attempt_.planned, .overlap = options.overlap, .unknown = options.unknown};
  if (attempt_.is_extra) {
    run.trigger = Trigger::kTimer;
    return run;
  }
  // The scheduler itself waits for a previous run to end, for nodes to leave their quarantine, and
  // for the result of a run that another host has started.
  if (run.overlap == Overlap::kQueue) run.overlap = Overlap::kSkip;
  run.recoveries = options.recoveries;
  run.waits_for_result = false;
  return run;
}

void InProcessRun::OnAcquired(absl::StatusOr<Lock> lock) {
  cancel_acquire_.reset();
  if (!lock.ok()) {
    if (!IsAlreadyRun(lock.status())) error_ = std::string(lock.status().message());
    refusal_ = lock.status();
    EndWithoutRun();
    return;
  }
  lock_ = *std::move(lock);
  // Since the attempt began, the job may have been replaced, or the scheduler asked to stop.
  const bool may_start = context_.scheduler.MayStartRun(attempt_.id) &&
                         context_.setup.jobs->Find(attempt_.job) == entry_ &&
                         !context_.stop.stop_requested();
  if (!may_start) {
    Withdraw("it was too late when this host got the lock", /*failed_start=*/false);
    return;
  }
  try {
    worker_ = context_.setup.make_worker();
  } catch (const std::system_error& error) {
    Withdraw(absl::StrCat("cannot start a thread: ", error.what()), /*failed_start=*/true);
    return;
  }
  StartRun();
}

// Releases the lock without running the job, so that another attempt can still run it.
void InProcessRun::Withdraw(std::string why, bool failed_start) {
  error_ = std::move(why);
  failed_start_ = failed_start;
  lock_->NotRun();
  lock_->Release(net::WeakHandler(strand(), weak_from_this(), &InProcessRun::OnWithdrawn));
}

void InProcessRun::StartRun() {
  started_run_ = {{.planned = ClientAccess::RecordedTimeOf(*lock_),
                   .began = UnixNow(),
                   .owner = OwnerTextOf(ClientAccess::StateOf(context_.setup.client).options()),
                   .fence = lock_->fence(),
                   .overlaps = entry_->options.overlap == Overlap::kAllow,
                   .may_repeat = lock_->may_repeat()},
                  std::string(lock_->token())};
  if (RunToAskFor().recoveries > 0) started_run_.mark = lock_->recovery();
  event_ = {.job = attempt_.job,
            .planned = std::chrono::floor<std::chrono::seconds>(attempt_.planned),
            .late = attempt_.late,
            .fence = lock_->fence(),
            .recovery = lock_->recovery()};
  held_.emplace(*lock_);
  stop_function_.emplace({context_.patience_over, held_->lost()});
  began_at_ = std::chrono::steady_clock::now();
  CallFunction();
}

// The worker shares the ownership of this object, because the job's function has references into it
// until the call is destroyed.
void InProcessRun::CallFunction() {
  asio::post(worker_.strand, [self = shared_from_this()] { self->CallOnWorker(); });
}

// Calls the job's function. The worker later starts the release of the lock, too, because a user's
// callback may be blocking the scheduler's strand.
void InProcessRun::CallOnWorker() {
  const bool is_retry = run_.has_value();
  // The worker may have been busy for so long that the lock is gone.
  if (held_->valid_for().count() == 0) {
    if (is_retry) {
      EndRun();
    } else {
      Withdraw("the lock was lost before the job could start", /*failed_start=*/false);
    }
    return;
  }
  if (is_retry) {
    event_.retried_errors.push_back(event_.status);
    ++started_run_.run.retries;
  } else {
    // A run whose start is reported can no longer be withdrawn (J2).
    asio::post(strand(), [self = shared_from_this(), started = started_run_] {
      self->context_.scheduler.OnRunStartedOrEnded(self->attempt_.id, started);
      self->context_.on_started();
    });
  }
  run_.emplace(event_.planned, *held_, stop_function_->token(), started_run_.run.retries + 1);
  entry_->call(worker_.strand, *run_,
               [self = shared_from_this()](const CallEnd& end) { self->OnReturned(end); });
}

void InProcessRun::OnReturned(const CallEnd& end) {
  const std::stop_token stop = stop_function_->token();
  // A function that was cancelled has no error of its own. The reason for the cancellation counts.
  event_.status = WasInterrupted(end, stop) ? absl::OkStatus() : StatusOfCall(end, "the job");
  end_ = {.result = OutcomeOf(event_.status),
          .was_told_to_stop = stop.stop_requested(),
          .is_recoverable = started_run_.mark.has_value()};
  if (!event_.status.ok()) LogFailure();
  if (event_.status.ok() || started_run_.run.retries == entry_->options.retries) {
    EndRun();
    return;
  }
  net::AwaitStop(
      strand(), {context_.stop, stop}, [self = shared_from_this()] { self->Retry(); },
      core::PauseBeforeRetry(started_run_.run.retries + 1, entry_->options.retry_delay,
                             entry_->options.max_retry_delay));
}

// The job's history has only the code of an error, because its message may contain secrets.
void InProcessRun::LogFailure() {
  std::string text = absl::StrCat("the run of ", core::JobTimeText(attempt_.planned), " failed");
  if (entry_->options.retries > 0) {
    absl::StrAppend(&text, " in attempt ", run_->attempt(), " of ", entry_->options.retries + 1);
  }
  absl::StrAppend(&text, ": ", ErrorForLog(event_.status));
  if (context_.setup.jobs->options().on_notice) {
    asio::post(strand(), [jobs = context_.setup.jobs, job = attempt_.job, text = std::move(text)] {
      jobs->options().on_notice(job, text);
    });
  } else {
    ClientAccess::StateOf(context_.setup.client)
        .Warn(kSchedulerLogSource, absl::StrCat(core::Printable(attempt_.job), ": ", text));
  }
}

void InProcessRun::Retry() {
  if (context_.stop.stop_requested() || stop_function_->requested()) {
    end_.was_told_to_stop = true;  // The retry might have succeeded.
    EndRun();
  } else {
    CallFunction();
  }
}

void InProcessRun::EndRun() {
  // The release fires the lock's lost() token, which must not look like a request to stop the run.
  stop_function_.reset();
  event_.took = std::chrono::steady_clock::now() - began_at_;
  started_run_.run.ended = UnixNow();
  ClientAccess::SetRunEnd(*lock_, end_);
  lock_->Release(net::WeakHandler(strand(), weak_from_this(), &InProcessRun::OnReleased));
}

void InProcessRun::OnReleased(const absl::Status& released) {
  const core::Loss loss = core::LossShownBy(released);
  started_run_.run.outcome = core::OutcomeOfRun(end_, loss);
  context_.scheduler.OnRunStartedOrEnded(attempt_.id, started_run_);
  if (!event_.status.ok()) {
    event_.kind = JobEvent::Kind::kFailed;
    event_.status = AsResultOfFunction(std::move(event_.status));
  } else if (loss != core::Loss::kNone) {
    event_.kind = JobEvent::Kind::kLost;
    event_.status = LossOf(attempt_.job, released);
  } else if (end_.was_told_to_stop) {
    event_.kind = JobEvent::Kind::kFailed;
    event_.status = absl::CancelledError("the job was told to stop, because its scheduler stops");
    LogFailure();
  }
  asio::post(worker_.strand, [self = shared_from_this()] {
    self->context_.setup.jobs->Report(self->entry_.get(), self->event_);
    asio::post(self->strand(), [self] { self->End(); });
  });
}

// The scheduler reports what becomes of a scheduled time, but knows nothing of an extra run.
void InProcessRun::EndWithoutRun() {
  if (attempt_.is_extra) {
    using Kind = JobEvent::Kind;
    JobEvent event = EventWithoutRun(attempt_.job, attempt_.planned, Kind::kNotRun,
                                     {.kind = Failure::Kind::kUndecided, .summary = error_});
    if (!refusal_.ok()) event.status = refusal_;
    if (IsHeldByOther(refusal_)) event.kind = Kind::kSkipped;
    if (IsAlreadyRun(refusal_)) event.kind = Kind::kElsewhere;
    context_.setup.jobs->Report(entry_.get(), event);
  }
  End();
}

void InProcessRun::End() {
  // The worker is released here, because that waits for its thread. This object's destructor might
  // run on that very thread.
  worker_.strand = nullptr;
  worker_.thread = nullptr;
  lock_.reset();
  context_.on_over(error_, failed_start_);
}

// Passes the jobs of a JobTable to a SchedulerIo, and makes an InProcessRun for each attempt. All
// members run on the strand. The handlers of its pending waits keep this object alive.
class InProcessScheduler final : public std::enable_shared_from_this<InProcessScheduler>,
                                 private core::JobRunner {
 public:
  InProcessScheduler(JobLoopSetup setup, std::initializer_list<std::stop_token> stops)
      : setup_(std::move(setup)), stop_(stops) {}
  // If the io_context is destroyed before the scheduler has ended, the table must stop posting its
  // changes to the strand.
  ~InProcessScheduler() override {
    if (scheduler_) jobs().Watch(nullptr);
  }

  void Begin(SoleRun::Ticket ticket, Completion<absl::Status> done) {
    scheduler_.emplace(setup_.strand, setup_.client, static_cast<core::JobRunner&>(*this),
                       jobs().options().max_running);
    jobs().Watch([strand = setup_.strand, weak = weak_from_this()](const std::string& job) {
      asio::post(strand, [weak, job] {
        if (const auto self = weak.lock()) self->OnJobChanged(job);
      });
    });
    scheduler_->SetGroup(jobs().options().group);
    scheduler_->StartHeartbeat(jobs().options().source);
    net::AwaitStop(setup_.strand, {stop_.token()}, [self = shared_from_this()] { self->Stop(); });
    net::AwaitStop(
        setup_.strand, {ended_.get_token()},
        [self = shared_from_this(), ticket = std::move(ticket), done = std::move(done)]() mutable {
          ticket = nullptr;
          done(absl::OkStatus());
        });
  }

 private:
  JobTable& jobs() const { return *setup_.jobs; }

  void Stop() {
    if (is_stopped_) return;
    is_stopped_ = true;
    net::AwaitStop(
        setup_.strand, {ended_.get_token()},
        [patience_over = patience_over_]() mutable { patience_over.request_stop(); },
        jobs().options().patience);
    scheduler_->Stop([this] {
      jobs().Watch(nullptr);
      scheduler_.reset();
      ended_.request_stop();
    });
  }

  // Passes on to the scheduler that a job was added to the table or removed from it.
  void OnJobChanged(const std::string& job) {
    if (!scheduler_) return;
    if (job.empty()) {
      BeginRequestedRuns();
      return;
    }
    const std::shared_ptr<JobTable::Entry> entry = jobs().Find(job);
    if (entry == nullptr) {
      scheduler_->Remove(job);
      return;
    }
    scheduler_->Put(SpecOf(job, entry->times, entry->options, jobs().options().source),
                    entry->added_at);
  }

  void BeginRequestedRuns() {
    while (!stop_.requested() && scheduler_->MayBeginExtraRun()) {
      const std::optional<std::string> job = jobs().TakeRunRequest();
      if (!job) return;
      // The notice that the job was added may still be on its way.
      if (!scheduler_->HasJob(*job)) OnJobChanged(*job);
      scheduler_->BeginExtraRun(*job);
    }
  }

  void StartAttempt(const core::JobAttempt& attempt) override {
    auto on_over = [this, id = attempt.id](const std::string& error, bool failed_start) {
      // A request to stop cancels the attempts. The scheduler must learn of that request first, or
      // it would treat a cancelled attempt as a failed one.
      if (stop_.requested()) Stop();
      runs_.erase(id);
      scheduler_->OnAttemptOver(id, error, failed_start);
      BeginRequestedRuns();
    };
    const auto run = std::make_shared<InProcessRun>(
        InProcessRun::Context{setup_, *scheduler_, stop_.token(), patience_over_.get_token(),
                              [this] { BeginRequestedRuns(); }, std::move(on_over)},
        attempt);
    runs_[attempt.id] = run;
    // Begin() is posted, because it may call the scheduler, which a runner must not do.
    asio::post(setup_.strand, [run] { run->Begin(); });
  }

  void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) override {
    const Failure failure = {.kind = Failure::Kind::kAlreadyRun,
                             .summary = "already run by " + core::Visible(run.owner),
                             .holder = run.owner};
    jobs().Report(jobs().Find(job).get(),
                  EventWithoutRun(job, run.planned, JobEvent::Kind::kElsewhere, failure));
  }

  void OnGap(const std::string& job, const core::JobGap& gap, const std::string& detail) override {
    using Kind = JobEvent::Kind;
    const JobRecord::Gap public_gap = gap.AsPublicGap();
    Failure failure = {
        .kind = Failure::Kind::kUndecided,
        .summary = detail.empty() ? public_gap.reason : public_gap.reason + ": " + detail};
    Kind kind = Kind::kNotRun;
    if (gap.reason == core::GapReason::kPaused) {
      kind = Kind::kElsewhere;
      failure.kind = Failure::Kind::kAlreadyRun;
      failure.paused = true;
    } else if (gap.reason == core::GapReason::kOverlap) {
      kind = Kind::kSkipped;
      failure.kind = Failure::Kind::kHeld;
      if (!detail.empty()) failure.summary = detail;
    }
    JobEvent event = EventWithoutRun(job, gap.last, kind, failure);
    event.gap = public_gap;
    jobs().Report(jobs().Find(job).get(), event);
  }

  void OnLogLine(const std::string& job, const std::string& text) override {
    if (jobs().options().on_notice) jobs().options().on_notice(job, text);
  }

  const JobLoopSetup setup_;
  const net::AnyStop stop_;
  std::stop_source patience_over_;
  std::stop_source ended_;  // Fires when the scheduler has stopped, and all its runs have ended.
  std::optional<SchedulerIo> scheduler_;  // Set from Begin() until the loop has ended.
  std::map<std::uint64_t, std::shared_ptr<InProcessRun>> runs_;  // By the ID of the attempt.
  bool is_stopped_ = false;
};

}  // namespace

void RunJobLoop(JobLoopSetup setup, std::initializer_list<std::stop_token> stops,
                SoleRun::Ticket ticket, Completion<absl::Status> done) {
  const asio::any_io_executor strand = setup.strand;
  asio::post(strand, [loop = std::make_shared<InProcessScheduler>(std::move(setup), stops),
                      ticket = std::move(ticket), done = std::move(done)]() mutable {
    loop->Begin(std::move(ticket), std::move(done));
  });
}

}  // namespace holdfast::detail

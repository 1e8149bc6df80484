#include "schedule/job_loop.h"

#include <asio/post.hpp>
#include <map>
#include <optional>
#include <utility>

#include "base/text.h"
#include "holdfast/errors.h"
#include "lock/core/failure.h"
#include "net/async.h"
#include "schedule/driver.h"
#include "schedule/job_call.h"

namespace holdfast::detail {
namespace {

JobEvent EventWithoutRun(const std::string& job, core::JobTime planned, JobEvent::Kind kind,
                         const Failure& failure) {
  return {.kind = kind,
          .job = job,
          .planned = std::chrono::floor<std::chrono::seconds>(planned),
          .status = core::MakeFailure(job, failure)};
}

// All members run on the strand. The loop is owned by its waits, and owns the calls.
class JobLoop final : public std::enable_shared_from_this<JobLoop>, private core::JobListener {
 public:
  JobLoop(JobLoopSetup setup, std::initializer_list<std::stop_token> stops)
      : setup_(std::move(setup)), stop_(stops) {}
  // If the context is destroyed before the loop has ended, the table must forget the strand.
  ~JobLoop() override {
    if (driver_) jobs().Watch(nullptr);
  }

  void Begin(SoleRun::Ticket ticket, Completion<absl::Status> done) {
    driver_.emplace(setup_.strand, setup_.client, static_cast<core::JobListener&>(*this),
                    jobs().options().max_running);
    jobs().Watch([strand = setup_.strand, weak = weak_from_this()](const std::string& job) {
      asio::post(strand, [weak, job] {
        if (const auto self = weak.lock()) self->Update(job);
      });
    });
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
    if (std::exchange(stopped_, true)) return;
    net::AwaitStop(
        setup_.strand, {ended_.get_token()}, [hurry = hurry_]() mutable { hurry.request_stop(); },
        jobs().options().patience);
    driver_->Stop([this] {
      jobs().Watch(nullptr);
      driver_.reset();
      ended_.request_stop();
    });
  }

  void Update(const std::string& job) {
    if (!driver_) return;
    const std::shared_ptr<JobTable::Entry> entry = jobs().Find(job);
    entry ? driver_->Put(job, entry->times, entry->options, entry->added) : driver_->Remove(job);
  }

  void StartAttempt(const core::JobAttempt& attempt) override {
    auto on_over = [this, id = attempt.id](const std::string& error, bool failed_start) {
      // Otherwise the board would take an attempt that the stop has cancelled for a failure.
      if (stop_.requested()) Stop();
      calls_.erase(id);
      driver_->OnAttemptOver(id, error, failed_start);
    };
    const auto call = std::make_shared<JobCall>(
        JobCall::Context{setup_, *driver_, stop_.token(), hurry_.get_token(), std::move(on_over)},
        attempt);
    calls_[attempt.id] = call;
    asio::post(setup_.strand,
               [call] { call->Begin(); });  // The board must not be called from here.
  }

  void OnRunElsewhere(const std::string& job, const JobRecord::Run& run) override {
    const Failure failure = {.kind = Failure::Kind::kAlreadyRun,
                             .summary = "already run by " + core::Printable(run.owner),
                             .holder = run.owner};
    jobs().Report(jobs().Find(job).get(),
                  EventWithoutRun(job, run.planned, JobEvent::Kind::kElsewhere, failure));
  }

  void OnGap(const std::string& job, const core::JobGap& gap, const std::string& detail) override {
    using Kind = JobEvent::Kind;
    const JobRecord::Gap words = gap.InWords();
    Failure failure = {.kind = Failure::Kind::kUndecided,
                       .summary = detail.empty() ? words.reason : words.reason + ": " + detail};
    Kind kind = Kind::kNotRun;
    if (gap.reason == core::GapReason::kPaused) {
      kind = Kind::kElsewhere;
      failure.kind = Failure::Kind::kAlreadyRun;
    } else if (gap.reason == core::GapReason::kOverlap) {
      kind = Kind::kSkipped;
      failure.kind = Failure::Kind::kHeld;
      if (!detail.empty()) failure.summary = detail;
    }
    JobEvent event = EventWithoutRun(job, gap.last, kind, failure);
    event.gap = words;
    jobs().Report(jobs().Find(job).get(), event);
  }

  void OnNotice(const std::string& job, const std::string& text) override {
    if (jobs().options().on_notice) jobs().options().on_notice(job, text);
  }

  const JobLoopSetup setup_;
  const net::AnyStop stop_;
  std::stop_source hurry_;
  std::stop_source ended_;
  std::optional<JobDriver> driver_;  // Set from Begin() until the loop has ended.
  std::map<std::uint64_t, std::shared_ptr<JobCall>> calls_;
  bool stopped_ = false;
};

}  // namespace

void RunJobLoop(JobLoopSetup setup, std::initializer_list<std::stop_token> stops,
                SoleRun::Ticket ticket, Completion<absl::Status> done) {
  const asio::any_io_executor strand = setup.strand;
  asio::post(strand, [loop = std::make_shared<JobLoop>(std::move(setup), stops),
                      ticket = std::move(ticket), done = std::move(done)]() mutable {
    loop->Begin(std::move(ticket), std::move(done));
  });
}

}  // namespace holdfast::detail

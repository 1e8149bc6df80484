// Implements Scheduler and CoScheduler. Scheduler runs its event loop on the thread that calls
// Run(), and each run of a job on a thread of its own. CoScheduler uses strands of the client's
// executor.
#include "holdfast/sync/scheduler.h"

#include <asio/io_context.hpp>
#include <asio/post.hpp>
#include <asio/steady_timer.hpp>
#include <asio/thread_pool.hpp>
#include <span>
#include <system_error>

#include "base/status.h"
#include "holdfast/co_scheduler.h"
#include "holdfast/detail/thread_hold.h"
#include "jobs/in_process.h"
#include "jobs/job_table.h"
#include "lock/client_state.h"
#include "net/async.h"
#include "net/background.h"
#include "net/system.h"

namespace holdfast {

namespace detail {

class SchedulerState {
 public:
  SchedulerState(BlockingClient client, SchedulerOptions options)
      : client_(std::move(client)),
        jobs_(std::make_shared<JobTable>(std::move(options),
                                         ClientAccess::StateOf(client_).options())) {}

  JobTable& jobs() { return *jobs_; }
  const BlockingClient& client() const { return client_; }
  absl::Status CheckClientIsOpen() const { return ClientAccess::StateOf(client_).CheckOpen(); }

  absl::Status Run(const std::stop_token& stop) {
    auto run_loop = MakeLoopFunction(/*background=*/nullptr);
    if (!run_loop.ok()) return run_loop.status();
    return (*run_loop)(stop);
  }

  absl::Status Start() {
    auto run_loop = MakeLoopFunction(&background_);
    if (!run_loop.ok()) return run_loop.status();
    return background_.Start("holdfast-jobs", *std::move(run_loop));
  }

  absl::Status Stop() { return background_.Stop(); }

 private:
  // Starts the thread for one run of a job. It gets the signal mask of the application's thread,
  // because the processes that the job starts inherit that mask.
  static JobWorker MakeWorker(const sigset_t& mask, const Background* background) {
    const auto pool = std::make_shared<asio::thread_pool>(1);
    asio::post(*pool, [mask, background] {
      pthread_sigmask(SIG_SETMASK, &mask, nullptr);
      if (background != nullptr) background->Adopt();
    });
    return {pool, pool->get_executor()};
  }

  // Returns the function that runs the scheduler's event loop. All steps that may fail are done
  // here, on the caller's thread, so that Start() can return their errors.
  absl::StatusOr<Background::Function> MakeLoopFunction(const Background* background) {
    RETURN_IF_ERROR(ClientAccess::StateOf(client_).CheckProcess());
    auto ticket = jobs_->BeginRun();
    if (!ticket.ok()) return ticket.status();
    auto io = std::make_unique<asio::io_context>();
    try {
      // The first timer makes the io_context open its file descriptors, which may fail.
      const asio::steady_timer opens_descriptors(*io);
    } catch (const std::system_error& error) {
      return absl::ResourceExhaustedError(std::string("cannot start the scheduler: ") +
                                          error.what());
    }
    auto make_worker = [mask = net::CurrentSignalMask(), background] {
      return MakeWorker(mask, background);
    };
    return Background::Function([this, io = std::move(io), ticket = *std::move(ticket),
                                 make_worker](const std::stop_token& stop) {
      absl::Status result;
      // Each copy of this executor counts as work, so `io` outlives the posts of other threads.
      RunJobLoop({ClientAccess::Async(client_), jobs_,
                  asio::prefer(io->get_executor(), asio::execution::outstanding_work.tracked),
                  make_worker},
                 {stop}, ticket, [&result](absl::Status end) { result = std::move(end); });
      io->run();
      return result;
    });
  }

  const BlockingClient client_;
  const std::shared_ptr<JobTable> jobs_;
  Background background_;
};

}  // namespace detail

Scheduler::Scheduler(BlockingClient client, SchedulerOptions options)
    : state_(std::make_unique<detail::SchedulerState>(std::move(client), std::move(options))) {}

// Running jobs use `state_` until they have ended. So it is leaked on purpose if Stop() cannot wait
// for them, which happens in a forked child, or if a job calls exit(3).
Scheduler::~Scheduler() {
  const absl::Status stopped = Stop();
  if (absl::IsFailedPrecondition(stopped)) static_cast<void>(state_.release());
}

absl::Status Scheduler::AddJob(const std::string& job, CronTimes times,
                               detail::StatusCall<JobRun> call, const JobOptions& options) {
  RETURN_IF_ERROR(state_->CheckClientIsOpen());
  const void* const client = &detail::ClientAccess::StateOf(state_->client());
  auto with_hold = [call = std::move(call), client,
                    has_lock = options.overlap != Overlap::kAllow](const JobRun& run) mutable {
    const detail::ThreadHold hold(
        client, has_lock ? run.held().names() : std::span<const std::string>(), &run.held());
    return call(run);
  };
  auto blocking = [call = std::move(with_hold)](const asio::any_io_executor&, const JobRun& run,
                                                detail::Completion<detail::CallEnd> done) mutable {
    done(detail::CallCatching(call, run));
  };
  return state_->jobs().Add(job, std::move(times), std::move(blocking), options);
}

bool Scheduler::Remove(std::string_view job) { return state_->jobs().Remove(std::string(job)); }

absl::Status Scheduler::RunNow(std::string_view job) {
  RETURN_IF_ERROR(state_->CheckClientIsOpen());
  return state_->jobs().RunNow(std::string(job));
}

absl::Status Scheduler::Run(std::stop_token stop) { return state_->Run(stop); }

absl::Status Scheduler::Start() { return state_->Start(); }

absl::Status Scheduler::Stop() { return state_->Stop(); }

std::vector<JobStats> Scheduler::GetStats() const { return state_->jobs().GetStats(); }

CoScheduler::CoScheduler(Client client, SchedulerOptions options)
    : parts_{std::move(client), nullptr, std::stop_source()} {
  const ClientOptions& client_options = detail::ClientAccess::StateOf(parts_.client).options();
  parts_.jobs = std::make_shared<detail::JobTable>(std::move(options), client_options);
}

CoScheduler::~CoScheduler() { parts_.destroyed.request_stop(); }

absl::Status CoScheduler::AddJob(const std::string& job, CronTimes times,
                                 detail::AsyncCall<JobRun> call, const JobOptions& options) {
  RETURN_IF_ERROR(detail::ClientAccess::StateOf(parts_.client).CheckOpen());
  return parts_.jobs->Add(job, std::move(times), std::move(call), options);
}

bool CoScheduler::Remove(std::string_view job) { return parts_.jobs->Remove(std::string(job)); }

absl::Status CoScheduler::RunNow(std::string_view job) {
  RETURN_IF_ERROR(detail::ClientAccess::StateOf(parts_.client).CheckOpen());
  return parts_.jobs->RunNow(std::string(job));
}

std::vector<JobStats> CoScheduler::GetStats() const { return parts_.jobs->GetStats(); }

void CoScheduler::StartRun(const Parts& parts, const std::stop_token& stop,
                           const std::stop_token& cancelled,
                           detail::Completion<absl::Status> done) {
  const detail::ClientState& client = detail::ClientAccess::StateOf(parts.client);
  if (core::CompleteIfError(client.CheckProcess(), done)) return;
  auto ticket = parts.jobs->BeginRun();
  if (!ticket.ok()) {
    done(ticket.status());
    return;
  }
  const asio::any_io_executor executor = parts.client.get_executor();
  detail::RunJobLoop(
      {parts.client, parts.jobs, net::MakeStrand(executor),
       [executor] { return detail::JobWorker{.strand = net::MakeStrand(executor)}; }},
      {stop, cancelled, parts.destroyed.get_token()}, *std::move(ticket), std::move(done));
}

}  // namespace holdfast

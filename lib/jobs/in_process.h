// The event loop behind the Run() of Scheduler and CoScheduler, whose jobs are functions in this
// process. A SchedulerIo decides when a job is due. This file acquires the job's lock, calls the
// function on a *worker*, and reports the outcome.
#ifndef HOLDFAST_JOBS_IN_PROCESS_H_
#define HOLDFAST_JOBS_IN_PROCESS_H_

#include <asio/any_io_executor.hpp>
#include <functional>
#include <initializer_list>
#include <memory>
#include <stop_token>

#include "holdfast/client.h"
#include "jobs/job_table.h"

namespace holdfast::detail {

// The thread or strand that calls the job's function for one run, and then reports the run's event.
struct JobWorker {
  std::shared_ptr<void> thread = {};  // May be null. Its destructor waits for the thread.
  asio::any_io_executor strand = {};
};

struct JobLoopSetup {
  Client client;
  std::shared_ptr<JobTable> jobs;
  // Runs all of the scheduler except the workers. It need not be the client's executor.
  asio::any_io_executor strand;
  std::function<JobWorker()> make_worker;  // May throw std::system_error.
};

// Runs the jobs until one of `stops` fires and the runs in progress have ended. Then destroys
// `ticket`, which lets the scheduler be run again, and calls `done` with OK.
void RunJobLoop(JobLoopSetup setup, std::initializer_list<std::stop_token> stops,
                SoleRun::Ticket ticket, Completion<absl::Status> done);

}  // namespace holdfast::detail

#endif  // HOLDFAST_JOBS_IN_PROCESS_H_

// The Run() of Scheduler and CoScheduler.
#ifndef HOLDFAST_SCHEDULE_IN_PROCESS_H_
#define HOLDFAST_SCHEDULE_IN_PROCESS_H_

#include <asio/any_io_executor.hpp>
#include <functional>
#include <initializer_list>
#include <memory>
#include <stop_token>

#include "holdfast/client.h"
#include "schedule/job_table.h"

namespace holdfast::detail {

// Where the function of one run is called, and its event is reported.
struct JobWorker {
  std::shared_ptr<void> thread = {};  // May be null. Its destructor waits for the thread.
  asio::any_io_executor strand = {};
};

struct JobLoopSetup {
  Client client;
  std::shared_ptr<JobTable> jobs;
  asio::any_io_executor strand;  // For everything else. Need not be the client's executor.
  std::function<JobWorker()> make_worker;  // May throw std::system_error.
};

// Runs the jobs until one of `stops` fires and the runs in progress have ended. Then gives up
// `ticket`, and calls `done` with OK.
void RunJobLoop(JobLoopSetup setup, std::initializer_list<std::stop_token> stops,
                SoleRun::Ticket ticket, Completion<absl::Status> done);

}  // namespace holdfast::detail

#endif  // HOLDFAST_SCHEDULE_IN_PROCESS_H_

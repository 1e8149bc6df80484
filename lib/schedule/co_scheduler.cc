#include "holdfast/co_scheduler.h"

#include "net/async.h"
#include "schedule/job_loop.h"
#include "schedule/job_table.h"

namespace holdfast {

CoScheduler::CoScheduler(Client client, SchedulerOptions options)
    : parts_{std::move(client), std::make_shared<detail::JobTable>(std::move(options)),
             std::stop_source()} {}

CoScheduler::~CoScheduler() { parts_.destroyed.request_stop(); }

absl::Status CoScheduler::AddJob(const std::string& job, CronTimes times,
                                 detail::AsyncCall<JobRun> call, const JobOptions& options) {
  return parts_.jobs->Add(job, std::move(times), std::move(call), options);
}

bool CoScheduler::Remove(std::string_view job) { return parts_.jobs->Remove(std::string(job)); }

std::vector<JobStats> CoScheduler::GetStats() const { return parts_.jobs->GetStats(); }

void CoScheduler::StartRun(const Parts& parts, const std::stop_token& stop,
                           const std::stop_token& cancelled,
                           detail::Completion<absl::Status> done) {
  auto ticket = parts.jobs->BeginRun();
  if (!ticket.ok()) return done(ticket.status());
  const asio::any_io_executor executor = parts.client.get_executor();
  detail::RunJobLoop(
      {parts.client, parts.jobs, net::MakeStrand(executor),
       [executor] { return detail::JobWorker{.strand = net::MakeStrand(executor)}; }},
      {stop, cancelled, parts.destroyed.get_token()}, *std::move(ticket), std::move(done));
}

}  // namespace holdfast

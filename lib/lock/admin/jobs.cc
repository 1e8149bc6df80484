// Client::ListJobs, InspectJob, SyncJobs, and the calls that change a job's record.
#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "holdfast/client.h"
#include "holdfast/detail/admin_calls.h"
#include "jobs/job_sync.h"
#include "lock/admin/job_record.h"
#include "lock/admin/operation.h"
#include "lock/core/failure.h"

namespace holdfast::admin {
namespace {

// An operation that reads or changes the records of jobs.
class JobOperation : public Operation {
 public:
  using Operation::Operation;

  std::string LockKeyOf(const std::string& name) const { return key_prefix() + name; }
  // Returns a function that sends a query to the group of nodes that stores the job `name`.
  core::SendJobQuery SenderFor(const std::string& name) {
    return [self = shared_from_this(), group = client().GroupOf(name)](core::Query query,
                                                                       core::QueryDone done) {
      self->Send(group, std::move(query), std::move(done));
    };
  }
};

// Reads the records of several jobs. With `syncs`, it first syncs each job: it merges the nodes'
// copies of the record, and writes the result back to the nodes that differ.
class JobReader final : public JobOperation {
 public:
  JobReader(detail::ClientState& client, bool syncs, detail::AdminCalls::Done<JobList> done)
      : JobOperation(client), syncs_first_(syncs), done_(std::move(done)) {}

  // Scans the nodes for the names of all jobs, and then reads these jobs.
  void ReadAll() {
    if (!can_scan()) {
      Read(names_);
      return;
    }
    ScanNext(Scanned::kJobs, "*", [this](const NamePage& page) {
      names_.insert(page.names.begin(), page.names.end());
      ReadAll();
    });
  }

  // Reads the schedulers' heartbeats, which the first group of nodes stores, and then the jobs with
  // these names. Must be called on the client's strand.
  void Read(const std::set<std::string>& names) {
    for (const std::string& name : names) jobs_.push_back({.name = name});
    Send(/*group=*/0, core::HeartbeatQuery(key_prefix()), [this](const core::QueryResult& result) {
      heartbeats_ = core::Heartbeats(result);
      Advance();
    });
  }

 private:
  static constexpr std::size_t kMaxReadsInFlight = 32;

  // Starts to read as many further jobs as the limit allows. Calls `done_` when all have been read.
  void Advance() {
    for (; requested_count_ < jobs_.size() && requested_count_ - read_count_ < kMaxReadsInFlight;
         ++requested_count_) {
      JobRecord& job = jobs_[requested_count_];
      if (!syncs_first_) {
        ReadOne(job);
        continue;
      }
      auto state = std::make_unique<core::JobState>();
      core::JobState& merged = *state;
      core::SyncJob(SenderFor(job.name), LockKeyOf(job.name), merged, std::nullopt,
                    [this, &job, state = std::move(state)](auto&&) { ReadOne(job); });
    }
    if (read_count_ < jobs_.size()) return;
    if (absl::Status status = CheckQuorumAnswered("jobs"); !status.ok()) {
      done_(std::move(status));
      return;
    }
    done_(JobList{std::move(jobs_), MissingNodes(), heartbeats_.Schedulers()});
  }

  void ReadOne(JobRecord& job) {
    Send(client().GroupOf(job.name), core::ReadJobQuery(LockKeyOf(job.name)),
         [this, &job](core::QueryResult result) {
           job = ToJobRecord(job.name, std::move(result), heartbeats_);
           ++read_count_;
           Advance();
         });
  }

  const bool syncs_first_;
  detail::AdminCalls::Done<JobList> done_;
  std::set<std::string> names_;
  core::Heartbeats heartbeats_;
  std::vector<JobRecord> jobs_;
  // How many of `jobs_` have been requested, and how many of these have been read.
  std::size_t requested_count_ = 0;
  std::size_t read_count_ = 0;
};

// Returns the error for a change of a job that too few nodes have confirmed.
absl::Status UnconfirmedChangeError(const std::string& name, const JobOperation& operation,
                                    const core::JobNodes& nodes) {
  RETURN_IF_ERROR(operation.CheckQuorumAnswered(name));
  return core::MakeFailure(
      name,
      {.kind = Failure::Kind::kNoQuorum,
       .summary = nodes.all().size() == 1
                      ? "the server has not confirmed the change: try again"
                      : absl::StrCat("fewer than ", nodes.quorum(), " of ", nodes.all().size(),
                                     " nodes have confirmed the change: try again"),
       .votes = operation.MissingNodes()});
}

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

ClientState& AdminCalls::StateOf(const Client& client) { return client.state(); }

void AdminCalls::ListJobs(ClientState& client, Done<JobList> done) {
  if (absl::Status status = client.CheckOpen(); !status.ok()) {
    done(std::move(status));
    return;
  }
  std::make_shared<admin::JobReader>(client, /*syncs=*/false, std::move(done))->ReadAll();
}

void AdminCalls::SyncJobs(ClientState& client, Done<JobList> done) {
  if (absl::Status status = client.CheckWritable(); !status.ok()) {
    done(std::move(status));
    return;
  }
  std::make_shared<admin::JobReader>(client, /*syncs=*/true, std::move(done))->ReadAll();
}

void AdminCalls::InspectJob(ClientState& client, const std::string& name,
                            Done<JobInspection> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  const auto reader = std::make_shared<admin::JobReader>(
      client, /*syncs=*/false, [done = std::move(done)](absl::StatusOr<JobList> list) mutable {
        if (!list.ok()) {
          done(list.status());
          return;
        }
        done(JobInspection{std::move(list->jobs.front()), std::move(list->missing)});
      });
  reader->Post(/*group=*/0, [&job_reader = *reader, name](auto&&...) { job_reader.Read({name}); });
}

void AdminCalls::SyncJob(const Client& client, const std::string& name,
                         const std::optional<JobRecord::Run>& ran, const std::string& token,
                         Completion<absl::Status> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.state().CheckWritable();
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  const auto operation = std::make_shared<admin::JobOperation>(client.state());
  const auto state = std::make_shared<core::JobState>();
  const auto sync = [operation, name, state](core::JobSyncDone next) {
    core::SyncJob(operation->SenderFor(name), operation->LockKeyOf(name), *state, std::nullopt,
                  std::move(next));
  };
  core::JobSyncDone finish = [operation, name, state, done = std::move(done)](auto&&) mutable {
    done(operation->CheckQuorumAnswered(name));
  };
  if (!ran) {
    sync(std::move(finish));
    return;
  }
  // The run is added only after a first sync, and is written by a second one. A copy of the record
  // that has not seen the job's last reset would lose the run in the merge (J11).
  sync([sync, state, run = core::StartedRun{*ran, token},
        finish = std::move(finish)](auto&&) mutable {
    state->MergeFact(run);
    sync(std::move(finish));
  });
}

void AdminCalls::SyncJobAndListRuns(const Client& client, const std::string& name,
                                    Completion<std::vector<JobRecord::Run>> done) {
  if (!core::CheckName(name).ok() || !client.state().CheckWritable().ok()) {
    done(std::vector<JobRecord::Run>());
    return;
  }
  const auto operation = std::make_shared<admin::JobOperation>(client.state());
  const auto state = std::make_shared<core::JobState>();
  auto list_runs = [operation, state, done = std::move(done)](auto&&) mutable {
    std::vector<JobRecord::Run> runs;
    for (const auto& [time, started] : state->runs()) {
      if (started.run.ended) runs.insert(runs.begin(), started.run);
    }
    done(std::move(runs));
  };
  core::SyncJob(operation->SenderFor(name), operation->LockKeyOf(name), *state, std::nullopt,
                std::move(list_runs));
}

void AdminCalls::ChangeJob(ClientState& client, const std::string& name, JobChange change,
                           const std::string& by, Done<bool> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok() && by.find('\n') != by.npos) {
    status = absl::InvalidArgumentError("the name of who pauses or resumes a job must be one line");
  }
  if (status.ok()) status = client.CheckWritable();
  if (!status.ok()) {
    done(std::move(status));
    return;
  }
  const auto operation = std::make_shared<admin::JobOperation>(client);
  core::ChangeJob(
      operation->SenderFor(name), operation->LockKeyOf(name), change,
      by.substr(0, core::kMaxOwnerBytes),
      [operation, name, done = std::move(done)](const core::JobChangeResult& result) mutable {
        if (result.changed) {
          done(*result.changed);
          return;
        }
        done(admin::UnconfirmedChangeError(name, *operation, result.nodes));
      });
}

}  // namespace holdfast::detail

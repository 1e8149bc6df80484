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

// An operation on one or more jobs.
class JobOperation : public Operation {
 public:
  using Operation::Operation;

  std::string LockKeyOf(const std::string& name) const { return prefix() + name; }
  core::SendJobQuery SenderFor(const std::string& name) {
    return [self = shared_from_this(), group = client().GroupOf(name)](core::Query query,
                                                                       core::QueryDone done) {
      self->Send(group, std::move(query), std::move(done));
    };
  }
};

class JobReader final : public JobOperation {
 public:
  JobReader(detail::ClientState& client, bool syncs, detail::AdminCalls::Done<JobList> done)
      : JobOperation(client), syncs_(syncs), done_(std::move(done)) {}

  void ReadAll() {
    if (!can_scan()) return Read(names_);
    ScanNext(std::string(core::kRunsPrefix) + prefix(), "*", [this](const NamePage& page) {
      names_.insert(page.names.begin(), page.names.end());
      ReadAll();
    });
  }

  // Only for the strand.
  void Read(const std::set<std::string>& names) {
    for (const std::string& name : names) jobs_.push_back({.name = name});
    Send(0, core::HeartbeatQuery(prefix()), [this](const core::QueryResult& result) {
      heartbeats_ = core::Heartbeats(result);
      Advance();
    });
  }

 private:
  static constexpr std::size_t kMostReads = 32;

  void Advance() {
    for (; asked_ < jobs_.size() && asked_ - answered_ < kMostReads; ++asked_) {
      JobRecord& job = jobs_[asked_];
      if (!syncs_) {
        ReadOne(job);
        continue;
      }
      auto state = std::make_unique<core::JobState>();
      core::JobState& merged = *state;
      core::SyncJob(SenderFor(job.name), LockKeyOf(job.name), merged, std::nullopt,
                    [this, &job, state = std::move(state)](auto&&) { ReadOne(job); });
    }
    if (answered_ < jobs_.size()) return;
    if (absl::Status status = CheckAnswers("jobs"); !status.ok()) return done_(std::move(status));
    done_(JobList{std::move(jobs_), Missing(), heartbeats_.Schedulers()});
  }

  void ReadOne(JobRecord& job) {
    Send(client().GroupOf(job.name), core::ReadJobQuery(LockKeyOf(job.name)),
         [this, &job](core::QueryResult result) {
           job = ToJobRecord(job.name, std::move(result), heartbeats_);
           ++answered_;
           Advance();
         });
  }

  const bool syncs_;
  detail::AdminCalls::Done<JobList> done_;
  std::set<std::string> names_;
  core::Heartbeats heartbeats_;
  std::vector<JobRecord> jobs_;
  std::size_t asked_ = 0;
  std::size_t answered_ = 0;
};

absl::Status Unconfirmed(const std::string& name, const JobOperation& operation,
                         const core::JobNodes& nodes) {
  RETURN_IF_ERROR(operation.CheckAnswers(name));
  return core::MakeFailure(
      name,
      {.kind = Failure::Kind::kNoQuorum,
       .summary = nodes.all().size() == 1
                      ? "the server has not confirmed the change: try again"
                      : absl::StrCat("fewer than ", nodes.quorum(), " of ", nodes.all().size(),
                                     " nodes have confirmed the change: try again"),
       .votes = operation.Missing()});
}

}  // namespace
}  // namespace holdfast::admin

namespace holdfast::detail {

ClientState& AdminCalls::StateOf(const Client& client) { return client.state(); }

void AdminCalls::ListJobs(ClientState& client, Done<JobList> done) {
  if (absl::Status status = client.CheckOpen(); !status.ok()) return done(std::move(status));
  std::make_shared<admin::JobReader>(client, /*syncs=*/false, std::move(done))->ReadAll();
}

void AdminCalls::SyncJobs(ClientState& client, Done<JobList> done) {
  if (absl::Status status = client.CheckWritable(); !status.ok()) return done(std::move(status));
  std::make_shared<admin::JobReader>(client, /*syncs=*/true, std::move(done))->ReadAll();
}

void AdminCalls::InspectJob(ClientState& client, const std::string& name,
                            Done<JobInspection> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.CheckOpen();
  if (!status.ok()) return done(std::move(status));
  const auto reader = std::make_shared<admin::JobReader>(
      client, /*syncs=*/false, [done = std::move(done)](absl::StatusOr<JobList> list) mutable {
        if (!list.ok()) return done(list.status());
        done(JobInspection{std::move(list->jobs.front()), std::move(list->missing)});
      });
  reader->Post(0, [&job_reader = *reader, name](auto&&...) { job_reader.Read({name}); });
}

void AdminCalls::SyncJob(const Client& client, const std::string& name,
                         const std::optional<JobRecord::Run>& ran, const std::string& token,
                         Completion<absl::Status> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok()) status = client.state().CheckWritable();
  if (!status.ok()) return done(std::move(status));
  const auto operation = std::make_shared<admin::JobOperation>(client.state());
  const auto state = std::make_shared<core::JobState>();
  const auto sync = [operation, name, state](core::JobSyncDone next) {
    core::SyncJob(operation->SenderFor(name), operation->LockKeyOf(name), *state, std::nullopt,
                  std::move(next));
  };
  core::JobSyncDone finish = [operation, name, state, done = std::move(done)](auto&&) mutable {
    done(operation->CheckAnswers(name));
  };
  if (!ran) return sync(std::move(finish));
  // J11: a copy that has not seen the last reset would lose the run in the merge.
  sync([sync, state, run = core::StartedRun{*ran, token},
        finish = std::move(finish)](auto&&) mutable {
    state->Note(run);
    sync(std::move(finish));
  });
}

void AdminCalls::ChangeJob(ClientState& client, const std::string& name, JobChange change,
                           const std::string& by, Done<bool> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok() && by.find('\n') != by.npos) {
    status = absl::InvalidArgumentError("the name of who pauses or resumes a job must be one line");
  }
  if (status.ok()) status = client.CheckWritable();
  if (!status.ok()) return done(std::move(status));
  const auto operation = std::make_shared<admin::JobOperation>(client);
  core::ChangeJob(
      operation->SenderFor(name), operation->LockKeyOf(name), change,
      by.substr(0, core::kMaxOwnerBytes),
      [operation, name, done = std::move(done)](const core::JobChangeResult& result) mutable {
        if (result.changed) return done(*result.changed);
        done(admin::Unconfirmed(name, *operation, result.nodes));
      });
}

}  // namespace holdfast::detail

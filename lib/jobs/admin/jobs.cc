// Client::ListJobs, InspectJob, SyncJobs, and the calls that change a job's record.
#include "jobs/admin/jobs.h"

#include <set>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/status.h"
#include "holdfast/client.h"
#include "holdfast/detail/admin_calls.h"
#include "jobs/admin/job_record.h"
#include "jobs/core/job_sync.h"
#include "jobs/core/refused_run.h"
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

  // Scans the nodes for the names of all jobs, and then calls `done`.
  void ScanNames(absl::AnyInvocable<void(std::set<std::string>)> done) {
    if (!can_scan()) {
      done(std::move(scanned_names_));
      return;
    }
    ScanNext(Scanned::kJobs, "*", [this, done = std::move(done)](const NamePage& page) mutable {
      scanned_names_.insert_range(page.names);
      ScanNames(std::move(done));
    });
  }

 private:
  std::set<std::string> scanned_names_;
};

// Syncs one job, as often as the caller needs, and keeps the merged record.
class JobSyncer final : public JobOperation {
 public:
  static absl::StatusOr<std::shared_ptr<JobSyncer>> Create(const Client& client,
                                                           const std::string& name) {
    detail::ClientState& state = detail::ClientAccess::StateOf(client);
    RETURN_IF_ERROR(core::CheckName(name));
    RETURN_IF_ERROR(state.CheckWritable());
    return std::make_shared<JobSyncer>(state, name);
  }

  JobSyncer(detail::ClientState& client, std::string name)
      : JobOperation(client), name_(std::move(name)) {}

  core::JobState& record() { return record_; }

  void Sync(core::JobSyncDone done) {
    core::SyncJob(SenderFor(name_), LockKeyOf(name_), record_, std::nullopt, std::move(done));
  }

 private:
  const std::string name_;
  core::JobState record_;
};

// Reads the records of several jobs. With `syncs`, it first syncs each job: it merges the nodes'
// copies of the record, and writes the result back to the nodes that differ.
class JobReader final : public JobOperation {
 public:
  JobReader(detail::ClientState& client, bool syncs, detail::AdminDone<JobList> done)
      : JobOperation(client), syncs_first_(syncs), done_(std::move(done)) {}

  // Scans the nodes for the names of all jobs, and then reads these jobs.
  void ReadAll() {
    ScanNames([this](const std::set<std::string>& names) { Read(names); });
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
    if (core::CompleteIfError(CheckQuorumAnswered("jobs"), done_)) return;
    done_(
        JobList{std::move(jobs_), MissingNodes(), heartbeats_.Schedulers(), heartbeats_.is_full()});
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
  detail::AdminDone<JobList> done_;
  core::Heartbeats heartbeats_;
  std::vector<JobRecord> jobs_;
  // How many of `jobs_` have been requested, and how many of these have been read.
  std::size_t requested_count_ = 0;
  std::size_t read_count_ = 0;
};

// Returns the error for a change of a job that too few nodes have confirmed.
absl::Status UnconfirmedChangeError(const std::string& name, const JobOperation& operation,
                                    const core::JobNodes& nodes) {
  const std::string summary =
      nodes.all().size() == 1
          ? "the server has not confirmed the change"
          : absl::StrCat("fewer than ", nodes.quorum(), " of ", nodes.all().size(),
                         " nodes have confirmed the change");
  RETURN_IF_ERROR(operation.CheckQuorumAnswered(name, summary));
  return core::MakeFailure(name, {.kind = Failure::Kind::kNoQuorum,
                                  .summary = summary + ": try again",
                                  .votes = operation.MissingNodes()});
}

void ReadNamedJobs(detail::ClientState& client, std::set<std::string> names,
                   detail::AdminDone<JobList> done) {
  if (core::CompleteIfError(client.CheckOpen(), done)) return;
  const auto reader = std::make_shared<JobReader>(client, /*syncs=*/false, std::move(done));
  reader->Post(/*group=*/0, [&job_reader = *reader, names = std::move(names)](auto&&...) {
    job_reader.Read(names);
  });
}

}  // namespace

void ListJobNames(const Client& client, detail::AdminDone<std::set<std::string>> done) {
  detail::ClientState& state = detail::ClientAccess::StateOf(client);
  if (core::CompleteIfError(state.CheckOpen(), done)) return;
  const auto operation = std::make_shared<JobOperation>(state);
  operation->ScanNames([operation, done = std::move(done)](std::set<std::string> names) mutable {
    if (core::CompleteIfError(operation->CheckQuorumAnswered("jobs"), done)) return;
    done(std::move(names));
  });
}

void ReadJobs(const Client& client, std::set<std::string> names, detail::AdminDone<JobList> done) {
  ReadNamedJobs(detail::ClientAccess::StateOf(client), std::move(names), std::move(done));
}

}  // namespace holdfast::admin

namespace holdfast::detail {

void JobCalls::ListJobs(ClientState& client, AdminDone<JobList> done) {
  if (core::CompleteIfError(client.CheckOpen(), done)) return;
  std::make_shared<admin::JobReader>(client, /*syncs=*/false, std::move(done))->ReadAll();
}

void JobCalls::SyncJobs(ClientState& client, AdminDone<JobList> done) {
  if (core::CompleteIfError(client.CheckWritable(), done)) return;
  std::make_shared<admin::JobReader>(client, /*syncs=*/true, std::move(done))->ReadAll();
}

void JobCalls::InspectJob(ClientState& client, const std::string& name,
                          AdminDone<JobInspection> done) {
  if (core::CompleteIfError(core::CheckName(name), done)) return;
  admin::ReadNamedJobs(
      client, {name}, [done = std::move(done)](absl::StatusOr<JobList> list) mutable {
        if (!list.ok()) {
          done(list.status());
          return;
        }
        done(JobInspection{std::move(list->jobs.front()), std::move(list->missing)});
      });
}

void JobCalls::SyncJob(const Client& client, const std::string& name, const core::StartedRun* ran,
                       Completion<absl::Status> done) {
  const auto created = admin::JobSyncer::Create(client, name);
  if (!created.ok()) {
    done(created.status());
    return;
  }
  const std::shared_ptr<admin::JobSyncer>& syncer = *created;
  core::JobSyncDone finish = [syncer, name, done = std::move(done)](auto&&) mutable {
    done(syncer->CheckQuorumAnswered(name));
  };
  if (ran == nullptr) {
    syncer->Sync(std::move(finish));
    return;
  }
  // The run is added only after a first sync, and is written by a second one. A copy of the record
  // that has not seen the job's last reset would lose the run in the merge (J11).
  syncer->Sync([syncer, run = *ran, finish = std::move(finish)](auto&&) mutable {
    syncer->record().MergeFact(run);
    syncer->Sync(std::move(finish));
  });
}

void JobCalls::RecordIfRefused(const Client& client, const std::string& name, const Firing& run,
                               absl::Status result, Completion<absl::Status> done) {
  if (!core::IsRefusal(result)) {
    done(std::move(result));
    return;
  }
  const auto created = admin::JobSyncer::Create(client, name);
  if (!created.ok()) {
    done(std::move(result));
    return;
  }
  const std::shared_ptr<admin::JobSyncer>& syncer = *created;
  syncer->Sync([syncer, name, run, result = std::move(result),
                done = std::move(done)](const core::JobSyncResult& read) mutable {
    const core::ExplainedRefusal refusal = core::ExplainRefusal(
        run, GetFailure(result).value_or(Failure()), read.nodes, syncer->record());
    if (IsAlreadyRun(result) || refusal.failure.outcome == kOutcomeUnfinished) {
      result = refusal.AsStatus(name);
    }
    if (!refusal.trace) {
      done(std::move(result));
      return;
    }
    syncer->record().MergeFact(*refusal.trace);
    syncer->Sync([syncer, result, done = std::move(done)](auto&&) mutable { done(result); });
  });
}

void JobCalls::ChangeJob(ClientState& client, const std::string& name, JobChange change,
                         const std::string& by, AdminDone<bool> done) {
  absl::Status status = core::CheckName(name);
  if (status.ok() && by.contains('\n')) {
    status = absl::InvalidArgumentError("the name of who changes a job must be one line");
  }
  if (status.ok()) status = client.CheckWritable();
  if (core::CompleteIfError(status, done)) return;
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

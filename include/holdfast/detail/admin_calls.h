// Starts the administration functions of Client. Each struct belongs to one layer of the library,
// so that a program links only the layers that it calls. Not for direct use.
#ifndef HOLDFAST_DETAIL_ADMIN_CALLS_H_
#define HOLDFAST_DETAIL_ADMIN_CALLS_H_

#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/admin.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/client_access.h"
#include "holdfast/detail/completion.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"

namespace holdfast::core {
struct StartedRun;
}  // namespace holdfast::core

namespace holdfast::detail {

template <class Result>
using AdminDone = Completion<absl::StatusOr<Result>>;

// The calls that read or break locks.
struct AdminCalls {
  static void Inspect(ClientState& client, const std::string& name, AdminDone<Inspection> done);
  static void ListLocks(ClientState& client, const LockCursor& cursor, AdminDone<LockPage> done);
  static void PrepareBreak(ClientState& client, const std::string& name, AdminDone<BreakPlan> done);
  static void Break(ClientState& client, const BreakPlan& plan, AdminDone<BreakResult> done);

  // For benchmarks, whose names are never used again: deletes the fencing counters, the numbers of
  // permits and the queues of these locks, as far as the nodes answer.
  static void Purge(const BlockingClient& client, const std::string& key_prefix,
                    const std::vector<std::string>& names);
};

// The calls that read or change the records of jobs.
struct JobCalls {
  static void ListJobs(ClientState& client, AdminDone<JobList> done);
  static void InspectJob(ClientState& client, const std::string& name,
                         AdminDone<JobInspection> done);
  static void ChangeJob(ClientState& client, const std::string& name, JobChange change,
                        const std::string& by, AdminDone<bool> done);
  static void SyncJobs(ClientState& client, AdminDone<JobList> done);
  // This check also waits until the nodes accept the runs of jobs.
  static void CheckRestart(const Client& client, const RestartCheckOptions& options,
                           AdminDone<RestartCheck> done);

  // Restores a job's record on nodes that have lost it, and adds `ran`, unless that is null.
  // The blocking form ignores a failure, because the acquire that follows reports the same cause.
  static void SyncJob(const Client& client, const std::string& name, const core::StartedRun* ran,
                      Completion<absl::Status> done);
  static void SyncJob(const BlockingClient& client, std::string_view name);
  // If `result` says that the nodes have refused `run`, notes that in the job's history, and adds
  // to `result` what the history knows of the run (J20). Completes with `result`.
  static void RecordIfRefused(const Client& client, const std::string& name, const Firing& run,
                              absl::Status result, Completion<absl::Status> done);
  static absl::Status RecordIfRefused(const BlockingClient& client, std::string_view name,
                                      const Firing& run, const absl::Status& result);
  // The forms of these two calls for the event loops that use a BlockingClient.
  static void StartSyncJob(const BlockingClient& client, const std::string& name,
                           Completion<absl::Status> done);
  static void StartRecordIfRefused(const BlockingClient& client, const std::string& name,
                                   const Firing& run, const absl::Status& result,
                                   Completion<absl::Status> done);
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_ADMIN_CALLS_H_

// Starts the administration functions of Client. Not for direct use.
#ifndef HOLDFAST_DETAIL_ADMIN_CALLS_H_
#define HOLDFAST_DETAIL_ADMIN_CALLS_H_

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "holdfast/admin.h"
#include "holdfast/detail/abseil.h"
#include "holdfast/detail/completion.h"
#include "holdfast/nodes.h"
#include "holdfast/options.h"

namespace holdfast {
class BlockingClient;
class Client;
class Lock;
}  // namespace holdfast

namespace holdfast::core {
struct RunEnd;
}  // namespace holdfast::core

namespace holdfast::detail {

class ClientState;

struct AdminCalls {
  template <class Result>
  using Done = Completion<absl::StatusOr<Result>>;

  static void Inspect(ClientState& client, const std::string& name, Done<Inspection> done);
  static void ListLocks(ClientState& client, const LockCursor& cursor, Done<LockPage> done);
  static void PrepareBreak(ClientState& client, const std::string& name, Done<BreakPlan> done);
  static void Break(ClientState& client, const BreakPlan& plan, Done<BreakResult> done);
  static void ListJobs(ClientState& client, Done<JobList> done);
  static void InspectJob(ClientState& client, const std::string& name, Done<JobInspection> done);
  static void ChangeJob(ClientState& client, const std::string& name, JobChange change,
                        const std::string& by, Done<bool> done);
  static void SyncJobs(ClientState& client, Done<JobList> done);
  static void CheckRestart(const Client& client, const RestartCheckOptions& options,
                           Done<RestartCheck> done);

  // Returns how long it takes until every voting node accepts a run that becomes due then.
  static void TimeUntilNodesAcceptRuns(ClientState& client, Done<std::chrono::milliseconds> done);

  // Restores a job's record on nodes that have lost it, and adds `ran`, whose lock had `token`.
  // The blocking form ignores a failure, because the acquire that follows reports the same cause.
  static void SyncJob(const Client& client, const std::string& name,
                      const std::optional<JobRecord::Run>& ran, const std::string& token,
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

  // As Lock::SetOutcome(), with all that decides the outcome of the run (J24).
  static void SetRunEnd(Lock& lock, core::RunEnd end);

  // For the scheduler, which sends requests from a loop of its own.
  static const Client& Async(const BlockingClient& client);
  static ClientState& StateOf(const Client& client);
  static const ClientState& StateOf(const BlockingClient& client);

  // For benchmarks, whose names are never used again: deletes the fencing counters, the numbers of
  // permits and the queues of these locks, as far as the nodes answer.
  static void Purge(const BlockingClient& client, const std::string& key_prefix,
                    const std::vector<std::string>& names);
};

// Follows a client through its closing, which outlasts the Client objects. Use it only on the
// single thread that runs the client's executor.
class ClosingWatch {
 public:
  explicit ClosingWatch(const Client& client);

  bool is_closed() const;
  // After an unanswered acquire request, closing waits for a last release (rule 4). These tell
  // whether it would wait now, and keep it from waiting.
  bool awaits_last_release() const;
  void SkipLastRelease() const;

 private:
  std::weak_ptr<ClientState> state_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_ADMIN_CALLS_H_

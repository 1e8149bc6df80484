#include "jobs/core/job_sync.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "jobs/core/job_acknowledgement.h"
#include "lock/core/key_set.h"

namespace holdfast::core {
namespace {

// A write fails if another client has changed the node since it was read. So SyncJob() tries to
// write to each node up to this many times.
constexpr int kMostWriteTries = 5;

// Returns the text that the node's list of votes and refused times should have, so that it agrees
// with the job record `state`.
std::string WantedRunEntriesText(const JobNode& node, const JobState& state,
                                 const std::optional<JobGap>& gap_to_give_up) {
  RunEntries entries = node.run_entries;
  // A node grants runs only for times later than those in its entries. So an entry after
  // `latest_allowed` would block the job until the node's clock gets there.
  const JobTime latest_allowed = node.now + kJobClockSlack;
  const bool has_missed_reset = state.last_reset().rank() > node.state.last_reset().rank();
  if (has_missed_reset) entries.DropAfter(latest_allowed);
  entries.CopyEndsOfMarkedRuns(state);
  const JobPause& pause = state.pause();
  entries.UpdatePauseEntries(pause);
  // Add cutoffs, entries that stop the node from granting runs for times that are already decided.
  // The earlier cutoff goes first, because RunEntries ignores one that would be its oldest entry.
  if (state.settled_up_to() <= latest_allowed) {
    entries.AddSettledCutoff(state.settled_up_to(), node.now);
  }
  if (state.LatestDecidedTime() <= latest_allowed) {
    entries.AddSettledCutoff(state.LatestDecidedTime(), node.now);
  }
  const bool has_missed_resume = !pause.paused && pause.rank() != node.state.pause().rank();
  if (has_missed_resume) entries.AddResumeCutoff(std::min(pause.at, node.now), pause);
  if (gap_to_give_up && gap_to_give_up->last <= latest_allowed) {
    entries.AddGapCutoff(gap_to_give_up->last, gap_to_give_up->reason, node.now);
  }
  // Jobs are listed by the keys of their entries. All versions ignore this line (J20).
  if (entries.lines().empty() && !state.refused_runs().empty()) return "refused";
  return entries.Text();
}

// One call of SyncJob(). The callbacks of its queries keep it alive.
class JobSyncOperation : public std::enable_shared_from_this<JobSyncOperation> {
 public:
  JobSyncOperation(SendJobQuery send, const std::string& lock_key, JobState& state,
                   const std::optional<JobGap>& gap_to_give_up, JobSyncDone done)
      : send_(std::move(send)),
        read_query_(ReadJobQuery(lock_key)),
        state_(state),
        gap_to_give_up_(gap_to_give_up),
        done_(std::move(done)) {}

  // The first step: reads the job from all nodes.
  void Read() {
    send_(read_query_, [self = shared_from_this()](const QueryResult& result) {
      self->nodes_ = JobNodes(result);
      self->MergeAndWrite();
    });
  }

 private:
  // Merges the nodes' latest answers into `state_`, and writes to each node that differs from it.
  void MergeAndWrite() {
    if (!nodes_.has_quorum()) {
      Finish(/*is_complete=*/false);
      return;
    }
    nodes_.MergeInto(state_);
    const std::string state_text = state_.Text();
    for (int i = 0; i < std::ssize(nodes_.all()); ++i) {
      const JobNode& node = nodes_.all()[i];
      if (!node.answered) continue;
      std::string entries_text = WantedRunEntriesText(node, state_, gap_to_give_up_);
      if (entries_text == node.entries_text && state_text == node.state_text) continue;
      if (write_tries_ == kMostWriteTries) {
        Finish(/*is_complete=*/false);
        return;
      }
      Write(i, std::move(entries_text), state_text);
    }
    ++write_tries_;
    if (unanswered_writes_ == 0) Finish(/*is_complete=*/true);
  }

  // Replaces the list of votes and the job record on one node, if both are still as they were read.
  // The node answers with what it stores afterwards.
  void Write(int node_index, std::string entries_text, const std::string& state_text) {
    const JobNode& node = nodes_.all()[node_index];
    Query write = read_query_;
    write.nodes = NodeSet().set(node_index);
    write.arguments = {node.entries_text, node.state_text, std::move(entries_text), state_text,
                       absl::StrCat(kRunRecordRetention.count())};
    ++unanswered_writes_;
    send_(std::move(write), [self = shared_from_this(), node_index](const QueryResult& result) {
      self->OnWritten(node_index, result);
    });
  }

  // Takes one node's answer to a write. After the last answer, merges again.
  void OnWritten(int node_index, const QueryResult& result) {
    nodes_.all()[node_index].Update(result.nodes.empty() ? QueryAnswer()
                                                         : result.nodes[node_index]);
    --unanswered_writes_;
    if (unanswered_writes_ == 0) MergeAndWrite();
  }

  // Ends the sync. `is_complete` says whether a quorum has answered, and all answering nodes are up
  // to date.
  void Finish(bool is_complete) {
    Assert(unanswered_writes_ == 0, "a sync ends only when all its writes are answered");
    done_({std::move(nodes_), is_complete});
  }

  const SendJobQuery send_;  // Runs a query on the job's nodes.
  const Query read_query_;
  JobState& state_;                             // The caller's copy of the job record.
  const std::optional<JobGap> gap_to_give_up_;  // The scheduled times that the nodes are to refuse.
  JobSyncDone done_;                            // Gets the result of the sync.
  JobNodes nodes_;                              // The latest answer of each node.
  int write_tries_ = 0;  // How often writes were sent to the nodes that are out of date.
  int unanswered_writes_ = 0;
};

// Applies an operator's command to `state`. Returns whether there was anything to change.
bool ApplyChange(JobChange change, const std::string& by, const JobNodes& nodes, JobState& state) {
  const JobTime now = nodes.QuorumClock();
  if (change == JobChange::kReset) {
    if (!nodes.BlockedUntil(state)) return false;
    state.MergeFact(JobReset{state.last_reset().number + 1, now});
  } else if (change == JobChange::kRetire) {
    const JobSchedule& schedule = state.schedule();
    // A job that is already retired is retired once more if it has run since then.
    const bool is_retired = schedule.number > 0 && schedule.zone_and_expression.empty();
    const bool has_nothing_to_retire =
        is_retired ? state.LatestDecidedTime() <= schedule.since : state.Text().empty();
    if (has_nothing_to_retire) return false;
    state.MergeFact(JobSchedule{schedule.number + 1, now}, state.settled_up_to());
  } else if (change == JobChange::kAcknowledge) {
    const auto acknowledgement = AcknowledgeOutcomes(nodes, state, by);
    if (!acknowledgement) return false;
    state.MergeFact(*acknowledgement);
  } else {
    const bool paused = change == JobChange::kPause;
    if (paused == state.pause().paused) return false;
    // The version is at least the Unix time. So it also exceeds the version of an earlier pause or
    // resume that these nodes have lost in a restart (J8).
    const auto version =
        std::max<std::int64_t>(state.pause().version + 1, now.time_since_epoch().count());
    state.MergeFact(JobPause{version, paused, now, by});
  }
  return true;
}

JobTime LastAcknowledgedAt(const JobState& state) {
  return state.acknowledgements().empty() ? JobTime() : state.acknowledgements().front().at;
}

// Whether a quorum stores the operator's change. The rest of the job record may differ, because a
// busy job changes it all the time.
bool QuorumHasChange(const JobNodes& nodes, const JobState& changed) {
  return nodes.QuorumAgrees([&](const JobNode& node) {
    return node.state.pause().version >= changed.pause().version &&
           node.state.last_reset().number >= changed.last_reset().number &&
           LastAcknowledgedAt(node.state) >= LastAcknowledgedAt(changed) &&
           node.state.schedule().number >= changed.schedule().number;
  });
}

}  // namespace

void SyncJob(SendJobQuery send, const std::string& lock_key, JobState& state,
             const std::optional<JobGap>& gap_to_give_up, JobSyncDone done) {
  const auto sync = std::make_shared<JobSyncOperation>(std::move(send), lock_key, state,
                                                       gap_to_give_up, std::move(done));
  sync->Read();
}

void ChangeJob(SendJobQuery send, const std::string& lock_key, JobChange change, std::string by,
               absl::AnyInvocable<void(JobChangeResult)> done) {
  const auto state = std::make_shared<JobState>();
  auto write = [send, lock_key, change, by = std::move(by), state,
                done = std::move(done)](JobSyncResult read) mutable {
    if (!read.nodes.has_quorum()) {
      done({std::move(read.nodes)});
      return;
    }
    const bool changed = ApplyChange(change, by, read.nodes, *state);
    auto confirm = [state, wanted = *state, changed,
                    done = std::move(done)](JobSyncResult written) mutable {
      const bool is_confirmed = QuorumHasChange(written.nodes, wanted);
      done({std::move(written.nodes), is_confirmed ? std::optional(changed) : std::nullopt});
    };
    SyncJob(send, lock_key, *state, std::nullopt, std::move(confirm));
  };
  SyncJob(std::move(send), lock_key, *state, std::nullopt, std::move(write));
}

}  // namespace holdfast::core

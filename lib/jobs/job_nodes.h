// What the nodes store of one job, as job.lua reports it, and what their answers prove together.
//
// Each node has the job's lock, its *run records*, which are the node's votes for attempts to run
// the job, and a copy of the *job record*, which holds the schedule and history. The node's *guard*
// is a key that shows when it may have lost data. A node is *open*, and votes, once the quarantine
// after such a loss has ended. Numbers such as J3 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_JOB_NODES_H_
#define HOLDFAST_JOBS_JOB_NODES_H_

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/options.h"
#include "jobs/job_state.h"
#include "jobs/run_entries.h"
#include "lock/core/query.h"

namespace holdfast::core {

// A node accepts scheduled times up to this far ahead of its clock. fire.lua has the same limit.
inline constexpr milliseconds kJobClockSlack{1'000};
// A node refuses scheduled times that are this far behind its clock. fire.lua has the same limit.
inline constexpr milliseconds kOldestJobTime = std::chrono::hours(31 * 24);

// Returns the query that reads a job. `lock_key` is the job's name with the key prefix.
Query ReadJobQuery(const std::string& lock_key);

// One node's answer about the job.
struct JobNode {
  // Takes the node's latest answer. If the node has failed to answer, `incarnation` and `is_open`
  // keep their values.
  void Update(const QueryAnswer& answer);

  // Whether the run record is so new that its host may be about to report the start of the run.
  bool IsAwaitingStartReport(const RunEntry& run_record) const;
  // Returns the time up to which the node will never vote, unless a stalled host withdraws its run
  // record. With Unknown::kRun, the node also votes for times whose records it may have lost.
  JobTime RefusesUpTo(Unknown unknown) const;
  // Returns the time after which the node cannot have lost or trimmed any run record.
  JobTime RemembersAfter() const;

  bool answered = false;
  std::string failure_text = {};  // The node's name, and why it does not answer or vote.
  // Whether all nodes look new, and so wait once before their first use.
  bool awaits_first_use = false;
  JobTime now{};  // The node's clock.
  // A text that changes when the node restarts, loses its data, or leaves its quarantine.
  std::string incarnation = {};
  bool has_guard = false;
  bool is_open = false;  // Whether the node is out of quarantine, and so votes.
  // Whether the node stays closed until a client admits it again, however long one waits.
  bool awaits_admission = false;
  JobTime lost_up_to{};  // The node may have lost its run records for times up to this one (J3).
  // Whether the client's check of the node has failed, so that a loss of data may be undetected.
  bool has_failed_admission = false;
  bool is_locked = false;
  std::string lock_nonce = {};  // Identifies the attempt with the lock. Empty for a foreign lock.
  std::string lock_owner = {};
  // The stored texts of `entries` and `state`. A write succeeds only if the node still has them.
  std::string entries_text = {};
  std::string state_text = {};
  RunEntries entries = {};
  JobState state = {};  // The node's copy of the job record.
};

class JobNodes {
 public:
  JobNodes() = default;
  explicit JobNodes(const QueryResult& result);

  std::vector<JobNode>& all() { return nodes_; }
  const std::vector<JobNode>& all() const { return nodes_; }
  int quorum() const { return quorum_; }

  // Returns how many nodes have answered and pass `test`.
  template <class Test>
  int Count(Test test) const {
    return static_cast<int>(std::count_if(nodes_.begin(), nodes_.end(), [&](const JobNode& node) {
      return node.answered && std::invoke(test, node);
    }));
  }
  // Whether a quorum of nodes has answered and passes `test`.
  template <class Test>
  bool QuorumAgrees(Test test) const {
    return Count(test) >= quorum_;
  }
  // Whether a quorum has answered.
  bool has_quorum() const { return QuorumAgrees(&JobNode::answered); }

  // Returns the latest time that the clocks of a quorum have reached.
  JobTime QuorumClock() const;
  // Returns the scheduled time up to which so many nodes refuse to vote that no quorum is left.
  JobTime RefusedUpTo(Unknown unknown = Unknown::kSkip) const;
  // Returns the scheduled time up to which so many nodes have run records or cutoffs that no quorum
  // is left. Run records count even if they may still be withdrawn.
  JobTime RecordedUpTo() const;
  // Returns the time after which a quorum of open nodes accepts all scheduled times. The result is
  // at most 2 s ahead of Clock().
  JobTime AcceptedAfter(Unknown unknown) const;
  // Returns the time up to which so many nodes may have lost data that no quorum is left, or zero.
  JobTime ForgottenUpTo() const;
  // Returns the scheduled time after which a quorum cannot have lost or trimmed any run record.
  JobTime RememberedAfter() const;
  // A wrong clock can record a run in the future, which blocks the job (J11). If that has happened,
  // returns the time up to which the job counts as run.
  std::optional<JobTime> BlockedUntil(const JobState& state) const;
  // Returns the run that holds the job's lock on a quorum.
  std::optional<StartedRun> RunHoldingLock(const JobState& state) const;
  // Returns why some nodes do not vote, for a message.
  std::string WhyNodesDoNotVote() const;
  // If new servers are waiting before their first use, returns the message about that, or else "".
  std::string FirstUseWaitText() const;

  // Merges into `state` the nodes' job records, the runs that have ended (J2), and the pauses and
  // resumes by older Holdfast versions (J9).
  void MergeInto(JobState& state) const;

 private:
  using TimeOfNode = std::function<JobTime(const JobNode&)>;

  // Returns the `n`-th latest of the nodes' times, counted from 1. Zero if fewer have answered.
  JobTime NthLatest(int n, const TimeOfNode& time_of) const;
  // Returns the earliest time that the times of a quorum do not exceed. Zero without a quorum.
  JobTime LatestOfEarliestQuorum(const TimeOfNode& time_of) const;
  // The smallest number of refusing nodes that leaves no quorum.
  int blocking_count() const { return static_cast<int>(nodes_.size()) - quorum_ + 1; }

  int quorum_ = 1;
  std::vector<JobNode> nodes_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_NODES_H_

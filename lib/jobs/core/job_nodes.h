// What the nodes store of one job, as job.lua reports it, and what their answers prove together.
//
// Each node has the job's lock, its *run records*, which are the node's votes for attempts to run
// the job, and a copy of the *job record*, which holds the schedule and history. The node's *guard*
// is a hash that shows when the node may have lost data. After such a loss, the node is in
// *quarantine*, and does not vote. Numbers such as J3 refer to the rules in docs/internals/jobs.md.
#ifndef HOLDFAST_JOBS_CORE_JOB_NODES_H_
#define HOLDFAST_JOBS_CORE_JOB_NODES_H_

#include <algorithm>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "holdfast/options.h"
#include "jobs/core/job_state.h"
#include "jobs/core/run_entries.h"
#include "lock/core/limits.h"
#include "lock/core/query.h"

namespace holdfast::core {

// A node accepts scheduled times up to this far ahead of its clock. fire.lua has the same limit.
inline constexpr milliseconds kJobClockSlack{1'000};

// Returns the query that reads a job. `lock_key` is the job's name with the key prefix.
Query ReadJobQuery(const std::string& lock_key);

// One node's answer about the job.
struct JobNode {
  // Takes the node's latest answer. If the node has failed to answer, `incarnation` and `is_open`
  // keep their values.
  void Update(const QueryAnswer& answer);

  // Whether the node granted this run so recently that the report of the run's start may still be
  // on its way.
  bool MayStartReportBeUnderWay(const RunEntry& run_record) const;
  // Returns the latest scheduled time for which this node will not grant a run. All earlier times
  // are refused too. That is final, unless a stalled host takes back a run that it never started.
  // After a loss of data, the node also refuses the times that it may have granted before, unless
  // the policy is Unknown::kRun.
  JobTime LatestRefusedTime(Unknown lost_votes_policy) const;
  // As LatestRefusedTime(), but whatever the node's entries are: the time is too old, or forgotten.
  JobTime LatestForgottenTime(Unknown lost_votes_policy) const;
  // Returns the scheduled time after which the node certainly still has all its votes for runs.
  JobTime StartOfVoteHistory() const;

  // Whether the node has sent a valid reply, and the client may use the node.
  bool answered = false;
  std::string failure_text = {};  // The node's name, and why it does not answer or vote.
  // Whether all nodes look newly installed, and so grant no locks until a one-time wait has passed.
  bool is_in_first_use_wait = false;
  JobTime now{};  // The node's clock.
  // A text that changes when the node restarts, loses its data, or leaves its quarantine.
  std::string incarnation = {};
  // Whether the node has the guard hash, a marker key that is missing after a loss of data.
  bool has_guard = false;
  // Whether the node votes: it is not in quarantine, and the check for lost data has not failed.
  bool is_open = false;
  // Whether the node stays out of the vote until a client checks it for lost data (admit.lua).
  bool needs_data_loss_check = false;
  // The node may have lost its votes for scheduled times up to this one (J3).
  JobTime votes_lost_up_to{};
  struct Pause {
    JobTime from{};
    JobTime until{};
  };
  // Set if the node's latest quarantine was the pause of a trusted failover (F10).
  std::optional<Pause> failover_pause = {};
  // Whether the client's check for lost data has failed on this node, so a loss may be undetected.
  bool has_failed_data_loss_check = false;
  bool is_locked = false;          // Whether the job's lock is held on this node.
  milliseconds lock_time_left{0};  // Until the lock expires. 0 without a lock or an expiry.
  // The random ID of the attempt that holds the lock. Empty if no Holdfast client holds it.
  std::string lock_nonce = {};
  std::string lock_owner = {};  // The holder's description of itself, for messages.
  // The unparsed forms of the two members that follow them. A write to the node succeeds only if
  // the node still stores exactly these texts.
  std::string entries_text = {};
  std::string state_text = {};
  // The node's run records, and its cutoffs, which block earlier scheduled times.
  RunEntries run_entries = {};
  JobState state = {};  // The node's copy of the job record.
};

// The answers of all nodes about one job, and what a quorum of them proves.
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
    return static_cast<int>(std::ranges::count_if(
        nodes_, [&](const JobNode& node) { return node.answered && std::invoke(test, node); }));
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
  // Returns the latest scheduled time that cannot get a quorum, because too many nodes refuse it.
  // The policy says whether a node that has lost data refuses the times from before the loss.
  JobTime LatestTimeBlockedByRefusals(Unknown lost_votes_policy = Unknown::kSkip) const;
  // Returns the latest scheduled time that a new attempt cannot win, because too many nodes have
  // already granted or blocked it. A grant counts even if its host may still take it back.
  JobTime LatestTimeTakenOrBlocked() const;
  // Returns the scheduled time after which a quorum accepts runs, capped at QuorumClock() + 2 s.
  // The policy says whether a node that has lost data refuses the times from before the loss.
  JobTime StartOfAcceptedTimes(Unknown lost_votes_policy) const;
  // Returns the latest scheduled time for which too many nodes may have forgotten, in a loss of
  // data, whether they granted a run. Returns zero if there is none.
  JobTime LatestTimeWithLostVotes() const;
  // A node that may have lost data refuses runs for a moment after its quarantine (J3). Returns how
  // long it takes until every voting node accepts a run that becomes due then.
  milliseconds TimeUntilAllAcceptRuns() const;
  // Returns the scheduled time after which a quorum remembers every run that it has granted. This
  // allows not only for losses of data, but also for the trimming of old entries.
  JobTime StartOfQuorumVoteHistory() const;
  // A wrong clock can record a run in the future, which blocks the job (J11). If that has happened,
  // returns the time up to which the job counts as run.
  std::optional<JobTime> BlockedUntil(const JobState& state) const;
  // Whether a timer or an operator, rather than a scheduler, has started a run for `time` (J18).
  bool HasUnscheduledRunAt(JobTime time, const JobState& state) const;
  // Returns how many nodes have the run record of the attempt with this nonce.
  int CountRunRecords(const std::string& nonce) const;
  // Returns the runs of the job record, and those that only the nodes' run records show, such as a
  // run in progress on a host without a scheduler. A quorum must have such a record, or may have it
  // on silent nodes. That is no proof, because a record can still be withdrawn (J2).
  std::vector<StartedRun> KnownRuns(const JobState& state) const;
  // Whether KnownRuns() lacks no run from `time` on, because a quorum has neither lost nor trimmed
  // the run records of those times.
  bool RemembersRunsFrom(JobTime time) const;
  // Whether a run without an end may be in progress under its lock.
  bool MayBeInProgress(const StartedRun& started) const;
  // Whether no run was wanted for `time`, because the job was paused or did not exist yet.
  bool WasInactiveAt(JobTime time) const;
  // Returns the run that holds the job's lock on a quorum.
  std::optional<StartedRun> RunHoldingLock(const JobState& state) const;
  // Returns why some nodes do not vote, for a message.
  std::string WhyNodesDoNotVote() const;
  // Newly installed servers grant no locks during a one-time wait. Returns the message about that
  // wait while it lasts, or else "".
  std::string FirstUseWaitText() const;

  // Merges into `state` all that the nodes know: their job records, their votes for runs that have
  // ended (J2), and any pause or resume that format 2 has stored among those votes (J9).
  void MergeInto(JobState& state) const;

 private:
  // Selects one time from a node's answer, such as its clock.
  using TimeOfNode = std::function<JobTime(const JobNode&)>;

  // Returns the `n`-th latest of the nodes' times, counted from 1. Zero if fewer have answered.
  JobTime NthLatest(int n, const TimeOfNode& time_of) const;
  // Returns the earliest time T such that `time_of(node) <= T` holds for a quorum of nodes. Returns
  // zero if no quorum has answered.
  JobTime EarliestTimeCoveringQuorum(const TimeOfNode& time_of) const;
  // The smallest number of refusing nodes that leaves no quorum.
  int nodes_to_block_quorum() const { return static_cast<int>(nodes_.size()) - quorum_ + 1; }

  int quorum_ = 1;  // How many nodes make a quorum.
  std::vector<JobNode> nodes_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_CORE_JOB_NODES_H_

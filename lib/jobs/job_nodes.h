// What the nodes store of one job, as scripts/job.lua reports it.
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

// A node accepts times up to this far ahead of its clock, as in fire.lua.
inline constexpr milliseconds kJobClockSlack{1'000};
// A node refuses times that are this far behind its clock, as in fire.lua.
inline constexpr milliseconds kOldestJobTime = std::chrono::hours(31 * 24);

// Returns the query that reads a job. `lock_key` is the job's name with the key prefix.
Query ReadJobQuery(const std::string& lock_key);

struct JobNode {
  // If the node has failed to answer, `life` and `open` keep their values.
  void Update(const QueryAnswer& answer);

  // Whether the mark may belong to a run whose start is about to be reported.
  bool IsFresh(const RunEntry& run_record) const;
  // The node will never vote for a time up to this one, unless a stalled host withdraws.
  JobTime RefusesUpTo(Unknown unknown) const;
  // The node would still have any mark that it has given for a time after this one.
  JobTime RemembersAfter() const;

  bool answered = false;
  std::string trouble = {};  // The node's name, and why it does not answer or vote.
  bool looks_new = false;
  JobTime now{};
  std::string life = {};  // Changes when the node restarts, loses its data, or is opened.
  bool has_guard = false;
  bool open = false;
  bool awaits_admission = false;  // The node is not open, and waiting does not change that.
  JobTime lost_up_to{};           // J3.
  bool unchecked = false;         // Its admission has failed, so its guard may not show a loss.
  bool locked = false;
  std::string lock_nonce = {};
  std::string lock_owner = {};
  std::string entries_text = {};
  std::string state_text = {};
  RunEntries entries = {};
  JobState state = {};
};

class JobNodes {
 public:
  JobNodes() = default;
  explicit JobNodes(const QueryResult& result);

  std::vector<JobNode>& all() { return nodes_; }
  const std::vector<JobNode>& all() const { return nodes_; }
  int quorum() const { return quorum_; }

  // These count only nodes that have answered.
  template <class Test>
  int Count(Test test) const {
    return static_cast<int>(std::count_if(nodes_.begin(), nodes_.end(), [&](const JobNode& node) {
      return node.answered && std::invoke(test, node);
    }));
  }
  template <class Test>
  bool Quorum(Test test) const {
    return Count(test) >= quorum_;
  }
  bool answered() const { return Quorum(&JobNode::answered); }

  // Returns the latest time that the clocks of a quorum have reached.
  JobTime Clock() const;
  // Returns the time up to which so many nodes refuse that no quorum is left.
  JobTime RefusedUpTo(Unknown unknown = Unknown::kSkip) const;
  // The same, by the lines of the nodes alone, even those that may be withdrawn.
  JobTime RecordedUpTo() const;
  // Returns the time after which a quorum of the open nodes accepts all times, or about now.
  JobTime AcceptedAfter(Unknown unknown) const;
  // Returns the time up to which the guards show so many losses that no quorum is left, or zero.
  JobTime ForgottenUpTo() const;
  // Returns the time after which a quorum remembers its marks.
  JobTime RememberedAfter() const;
  // Returns the time up to which the job counts as run, if that is in the future (J11).
  std::optional<JobTime> BlockedUntil(const JobState& state) const;
  // Returns the run that holds the job's lock on a quorum.
  std::optional<StartedRun> Running(const JobState& state) const;
  // Returns why some nodes do not vote, for a message.
  std::string Troubles() const;
  // Returns the message about new servers, or an empty text.
  std::string FirstWait() const;

  // J2, J9: adds the facts that the nodes know to `state`.
  void MergeInto(JobState& state) const;

 private:
  // Returns the `rank`-th latest of the nodes' times, from 1. Zero if fewer have answered.
  JobTime Ranked(int rank, const std::function<JobTime(const JobNode&)>& time_of) const;
  int blocking() const { return static_cast<int>(nodes_.size()) - quorum_ + 1; }

  int quorum_ = 1;
  std::vector<JobNode> nodes_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_JOBS_JOB_NODES_H_

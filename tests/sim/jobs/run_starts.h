// The starts of a job that has `recoveries`, and the rules that they must obey (J26). The
// simulations of callers and of schedulers share these checks.
#ifndef HOLDFAST_TESTS_SIM_JOBS_RUN_STARTS_H_
#define HOLDFAST_TESTS_SIM_JOBS_RUN_STARTS_H_

#include "base/time.h"
#include "jobs/core/job_time.h"
#include "lock/core/query.h"
#include "support/standard.h"

namespace holdfast::core {

// A run is known by its whole second, even if its callers' times differ within a window.
class RunStarts {
 public:
  struct Start {
    enum class State { kWorking, kInterrupted, kFinished };

    JobTime run{};
    std::string nonce = {};
    std::string owner = {};
    std::optional<int> number = {};  // Of the recovery. nullopt if the caller lacks the option.
    std::int64_t fence = 0;          // 0 if the nodes may have lost tokens, or issue none.
    TimePoint valid_until = {};
    State state = State::kWorking;  // A dead process keeps its last state.
    std::string result = {};        // Set with kFinished.

    NodeSet has_result = {};
    bool is_overtaken = false;  // Another attempt has written a run record since.
    bool is_final = false;      // The nodes must keep this start from being repeated.
    bool was_stored_under_lock = false;
    bool is_corrected = false;  // A node has stored a loss as its outcome (J24).
  };

  struct Setup {
    int quorum = 0;
    int most_recoveries = 0;
    std::function<TimePoint()> now = nullptr;
    std::function<void(const std::string&)> fail = nullptr;
  };

  explicit RunStarts(Setup setup) : setup_(std::move(setup)) {}

  // Checks the start against the earlier ones. The result stays valid.
  Start& Add(Start start);
  // The work has come to its own end, which may be a failure.
  void Finish(Start& start, std::string result);
  // Takes note of each script that a node has executed.
  void Observe(int node, const Script& script, std::span<const std::string> arguments,
               std::string_view reply);

  const std::deque<Start>& all() const { return starts_; }
  // These return null if there is no such start.
  Start* Find(std::string_view nonce);
  const Start* LastOf(JobTime run) const;
  const Start* ValidHolder() const;

  bool HasFinished(JobTime run) const { return finished_.contains(run); }
  // The highest number in any run record. An attempt that dies uses its number up without a start.
  int HighestNumberOf(JobTime run) const;
  bool HasUsedUpRecoveries(JobTime run) const {
    return HighestNumberOf(run) >= setup_.most_recoveries;
  }
  // Whether no node has had an unmarked record of this run, or a record of a later one.
  bool IsLatestAndMarked(JobTime run) const;

  // Whether nodes may have lost a valid lock. Its holder then rightly takes its result back.
  bool may_have_lost_locks = false;
  // Whether a cutoff may lie among a run's milliseconds, so that some numbers are passed over.
  bool may_skip_numbers = false;

 private:
  void CheckRepeat(const Start& previous, const Start& start) const;
  void OnRunRecord(std::span<const std::string> arguments);
  void OnEnd(int node, std::span<const std::string> arguments);
  void Expect(bool good, const char* otherwise) const;

  const Setup setup_;
  std::deque<Start> starts_;
  std::set<JobTime> finished_;
  std::map<JobTime, int> highest_numbers_;  // Of all runs that have had a record.
  std::set<JobTime> unmarked_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_TESTS_SIM_JOBS_RUN_STARTS_H_

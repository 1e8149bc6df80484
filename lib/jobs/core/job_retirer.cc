#include "jobs/core/job_retirer.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/assert.h"
#include "jobs/core/job_sync.h"

namespace holdfast::core {
namespace {

// Few records are examined at a time, so that the scheduler's own jobs never wait.
constexpr int kMostJobsInProgress = 8;
constexpr milliseconds kShortestListingPause{10'000};
constexpr milliseconds kLongestListingPause = std::chrono::hours(1);

bool IsStoredAsDropped(const JobState& state, RetirementGuess guess) {
  const ResponsibleScheduler* const responsible = state.responsible_scheduler();
  return responsible != nullptr && responsible->dropped_at != JobTime() &&
         responsible->guess == guess;
}

// Returns the mark with which the job's retirement is to be stored.
RetirementGuess GuessToStore(const JobState& state, const SchedulerAbsence& absence) {
  if (!absence.is_dropped || absence.is_drop_guessed) return RetirementGuess::kOpen;
  const bool was_guessed = state.responsible_scheduler()->guess != RetirementGuess::kNone;
  return was_guessed ? RetirementGuess::kProven : RetirementGuess::kNone;
}

const char* RetirementLogLine(RetirementGuess guess) {
  if (guess != RetirementGuess::kOpen) return "retired, because it was deleted from its file";
  return "retired for now, because its only scheduler has stopped. If it was deleted, confirm that "
         "with holdfast jobs retire";
}

}  // namespace

void JobRetirer::OnHeartbeatsRead() {
  if (!schedulers_.IsReloadShown()) return;
  const JobTime shown_load = schedulers_.heartbeats.LoadOf(schedulers_.self.id);
  if (examined_load_ != shown_load) {
    examined_load_ = shown_load;
    candidates_.merge(std::exchange(guessed_, {}));
  }
  ListJobsOfPredecessors();
  if (to_examine_.empty()) to_examine_.assign_range(candidates_);
}

void JobRetirer::ListJobsOfPredecessors() {
  if (is_listing_ || host_.Now() < next_listing_at_) return;
  std::vector<std::string> ids = schedulers_.heartbeats.ReplacedBy(schedulers_.self);
  ids.append_range(schedulers_.heartbeats.OutlastedBy(schedulers_.self));
  const auto was_searched = [this](const std::string& id) { return searched_after_.contains(id); };
  if (std::ranges::all_of(ids, was_searched)) return;
  is_listing_ = true;
  host_.ListJobs([this, ids = std::move(ids)](const auto& names) { OnJobsListed(ids, names); });
}

void JobRetirer::OnJobsListed(const std::vector<std::string>& predecessor_ids,
                              const absl::StatusOr<std::vector<std::string>>& names) {
  is_listing_ = false;
  if (!names.ok()) {
    const bool is_first_failure = listing_pause_.count() == 0;
    if (is_first_failure) {
      runner_.OnLogLine("", absl::StrCat("cannot list the jobs, so deleted ones may later be ",
                                         "reported as unattended: ", names.status().message()));
    }
    listing_pause_ = std::clamp(2 * listing_pause_, kShortestListingPause, kLongestListingPause);
    next_listing_at_ = host_.Now() + listing_pause_;
    return;
  }
  listing_pause_ = {};
  searched_after_ = {predecessor_ids.begin(), predecessor_ids.end()};
  candidates_.insert_range(*names);
  to_examine_.assign_range(candidates_);
}

void JobRetirer::Advance(const std::string& key_prefix) {
  while (!to_examine_.empty() && jobs_in_progress_ < kMostJobsInProgress) {
    const std::string name = std::move(to_examine_.back());
    to_examine_.pop_back();
    // A job leaves the candidates while it is examined, so that the next heartbeats skip it.
    candidates_.erase(name);
    if (!has_job_(name)) Examine(name, key_prefix + name);
  }
}

void JobRetirer::Examine(const std::string& name, const std::string& lock_key) {
  ++jobs_in_progress_;
  host_.Send(host_.GroupOf(name), ReadJobQuery(lock_key),
             [this, name, lock_key](const QueryResult& result) {
               --jobs_in_progress_;
               OnJobRead(name, lock_key, JobNodes(result));
             });
}

void JobRetirer::OnJobRead(const std::string& name, const std::string& lock_key,
                           const JobNodes& nodes) {
  if (!nodes.has_quorum() || !schedulers_.IsReloadShown()) {
    candidates_.insert(name);
    return;
  }
  JobState state;
  nodes.MergeInto(state);
  const std::optional<SchedulerAbsence> absence = schedulers_.heartbeats.AbsenceOf(state);
  const ResponsibleScheduler* const responsible = state.responsible_scheduler();
  const bool was_own_job =
      responsible != nullptr && responsible->heartbeat.id == schedulers_.self.id;
  if (!absence) {
    // The heartbeat does not show the load that has removed the job yet.
    if (was_own_job) candidates_.insert(name);
    return;
  }
  if (absence->is_drop_guessed) guessed_.insert(name);
  const RetirementGuess guess = GuessToStore(state, *absence);
  const auto has_stored = [guess](const JobNode& node) {
    return IsStoredAsDropped(node.state, guess);
  };
  if (nodes.QuorumAgrees(has_stored)) return;
  const bool was_left_to_group = WasLeftToGroup(state, *absence);
  if (absence->is_dropped || (was_left_to_group && SpeaksForGroup(name, state))) {
    state.NoteDroppedAt(absence->since);
    state.NoteGuess(guess);
    StoreRetirement(name, lock_key, std::move(state));
    return;
  }
  if (was_own_job && !responsible->RemovedAt() && !has_job_(name)) {
    StoreRemoval(name, lock_key, std::move(state));
    return;
  }
  // Until the job is unattended, it is open whether another scheduler takes it over.
  const bool is_open = !absence->is_unattended && !absence->is_unmonitored;
  if (is_open || was_left_to_group) candidates_.insert(name);
}

bool JobRetirer::WasLeftToGroup(const JobState& state, const SchedulerAbsence& absence) const {
  if (!absence.is_unattended || !absence.has_stopped_cleanly) return false;
  const SchedulerRecord& responsible = state.responsible_scheduler()->heartbeat.scheduler;
  return HasSameGroup(responsible, schedulers_.self.scheduler);
}

bool JobRetirer::SpeaksForGroup(const std::string& name, const JobState& state) const {
  if (schedulers_.reload_failed_since) return false;
  if (!schedulers_.MayJudgeAbsence(host_.Now())) return false;
  const Heartbeats& heartbeats = schedulers_.heartbeats;
  // That may be the successor of the stopped scheduler, with a file that lacks the job by mistake.
  if (heartbeats.HasPartialLoadAfter(state.responsible_scheduler()->heartbeat)) return false;
  return !heartbeats.StandbyOf(name, state).has_value();
}

// If a scheduler takes the job over meanwhile, its newer line wins the merge.
void JobRetirer::StoreRetirement(const std::string& name, const std::string& lock_key,
                                 JobState state) {
  Assert(state.responsible_scheduler() != nullptr, "only a scheduler's job is dropped");
  const RetirementGuess guess = state.responsible_scheduler()->guess;
  if (guess == RetirementGuess::kOpen) guessed_.insert(name);
  Store(name, lock_key, std::move(state), [this, name, guess](const JobState& stored) {
    if (IsStoredAsDropped(stored, guess)) runner_.OnLogLine(name, RetirementLogLine(guess));
  });
}

void JobRetirer::StoreRemoval(const std::string& name, const std::string& lock_key,
                              JobState state) {
  state.NoteRemovedAt(schedulers_.heartbeats.LoadOf(schedulers_.self.id));
  Store(name, lock_key, std::move(state),
        [this, name](const JobState&) { candidates_.insert(name); });
}

void JobRetirer::Store(const std::string& name, const std::string& lock_key, JobState state,
                       std::function<void(const JobState&)> on_stored) {
  ++jobs_in_progress_;
  const auto send = [this, group = host_.GroupOf(name)](Query query, QueryDone done) {
    host_.Send(group, std::move(query), std::move(done));
  };
  const auto kept_state = std::make_shared<JobState>(std::move(state));
  SyncJob(send, lock_key, *kept_state, std::nullopt,
          [this, name, kept_state, on_stored = std::move(on_stored)](const JobSyncResult& result) {
            --jobs_in_progress_;
            if (result.is_complete) {
              on_stored(*kept_state);
            } else {
              candidates_.insert(name);
            }
          });
}

}  // namespace holdfast::core

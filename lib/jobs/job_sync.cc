#include "jobs/job_sync.h"

#include <algorithm>
#include <utility>

#include "absl/strings/str_cat.h"
#include "lock/core/key_set.h"

namespace holdfast::core {
namespace {

// A write fails if another client has changed the node since it was read.
constexpr int kMostSyncWrites = 5;

std::string WantedEntries(const JobNode& node, const JobState& state,
                          const std::optional<JobGap>& closing) {
  RunEntries entries = node.entries;
  const JobTime horizon = node.now + kJobClockSlack;
  if (state.reset().rank() > node.state.reset().rank()) entries.DropAfter(horizon);
  const JobPause& pause = state.pause();
  entries.ShowPause(pause);
  // On an empty node this bar comes first, because no bar can be inserted below the oldest line.
  if (state.settled() <= horizon) entries.Settle(state.settled(), node.now);
  if (state.Decided() <= horizon) entries.Settle(state.Decided(), node.now);
  if (!pause.paused && pause.rank() != node.state.pause().rank()) {
    entries.Resume(std::min(pause.at, node.now), pause);
  }
  if (closing && closing->last <= horizon) entries.Close(closing->last, closing->reason, node.now);
  return entries.Text();
}

class RunningSync : public std::enable_shared_from_this<RunningSync> {
 public:
  RunningSync(SendJobQuery send, const std::string& lock_key, JobState& state,
              const std::optional<JobGap>& closing, JobSyncDone done)
      : send_(std::move(send)),
        read_(ReadJobQuery(lock_key)),
        state_(state),
        closing_(closing),
        done_(std::move(done)) {}

  void Read() {
    send_(read_, [self = shared_from_this()](const QueryResult& result) {
      self->nodes_ = JobNodes(result);
      self->Merge();
    });
  }

 private:
  void Merge() {
    if (!nodes_.answered()) return done_({std::move(nodes_), false});
    nodes_.MergeInto(state_);
    const std::string text = state_.Text();
    for (int i = 0; i < std::ssize(nodes_.all()); ++i) {
      const JobNode& node = nodes_.all()[i];
      if (!node.answered) continue;
      std::string entries = WantedEntries(node, state_, closing_);
      if (entries == node.entries_text && text == node.state_text) continue;
      if (writes_ == kMostSyncWrites) return done_({std::move(nodes_), false});
      Write(i, std::move(entries), text);
    }
    ++writes_;
    if (pending_ == 0) done_({std::move(nodes_), true});
  }

  void Write(int i, std::string entries, const std::string& text) {
    const JobNode& node = nodes_.all()[i];
    Query write = read_;
    write.nodes = NodeSet().set(i);
    write.arguments = {node.entries_text, node.state_text, std::move(entries), text,
                       absl::StrCat(kRunsRetention.count())};
    ++pending_;
    send_(std::move(write), [self = shared_from_this(), i](const QueryResult& result) {
      self->nodes_.all()[i].Update(result.nodes.empty() ? QueryAnswer() : result.nodes[i]);
      if (--self->pending_ == 0) self->Merge();
    });
  }

  const SendJobQuery send_;
  const Query read_;
  JobState& state_;
  const std::optional<JobGap> closing_;
  JobSyncDone done_;
  JobNodes nodes_;
  int writes_ = 0;
  int pending_ = 0;
};

// Returns whether there was anything to change.
bool ApplyChange(JobChange change, const std::string& by, const JobNodes& nodes, JobState& state) {
  const JobTime now = nodes.Clock();
  if (change == JobChange::kReset) {
    if (!nodes.BlockedUntil(state)) return false;
    state.Note(JobReset{state.reset().number + 1, now});
  } else if (change == JobChange::kRetire) {
    const JobSchedule& schedule = state.schedule();
    const bool retired = schedule.number > 0 && schedule.times.empty();
    if (retired ? state.Decided() <= schedule.since : state.Text().empty()) return false;
    state.Note(JobSchedule{schedule.number + 1, now}, state.settled());
  } else {
    const bool paused = change == JobChange::kPause;
    if (paused == state.pause().paused) return false;
    // J8: the clock orders this change after one that a restarted quorum has forgotten.
    const auto version =
        std::max<std::int64_t>(state.pause().version + 1, now.time_since_epoch().count());
    state.Note(JobPause{version, paused, now, by});
  }
  return true;
}

// The sync need not be complete, because a busy job changes its record all the time.
bool QuorumHasChange(const JobNodes& nodes, const JobState& changed) {
  return nodes.Quorum([&](const JobNode& node) {
    return node.state.pause().version >= changed.pause().version &&
           node.state.reset().number >= changed.reset().number &&
           node.state.schedule().number >= changed.schedule().number;
  });
}

}  // namespace

void SyncJob(SendJobQuery send, const std::string& lock_key, JobState& state,
             const std::optional<JobGap>& closing, JobSyncDone done) {
  std::make_shared<RunningSync>(std::move(send), lock_key, state, closing, std::move(done))->Read();
}

void ChangeJob(SendJobQuery send, const std::string& lock_key, JobChange change, std::string by,
               absl::AnyInvocable<void(JobChangeResult)> done) {
  const auto state = std::make_shared<JobState>();
  auto write = [send, lock_key, change, by = std::move(by), state,
                done = std::move(done)](JobSyncResult read) mutable {
    if (!read.nodes.answered()) return done({std::move(read.nodes)});
    const bool changed = ApplyChange(change, by, read.nodes, *state);
    auto confirm = [state, wanted = *state, changed,
                    done = std::move(done)](JobSyncResult written) mutable {
      const bool confirmed = QuorumHasChange(written.nodes, wanted);
      done({std::move(written.nodes), confirmed ? std::optional(changed) : std::nullopt});
    };
    SyncJob(send, lock_key, *state, std::nullopt, std::move(confirm));
  };
  SyncJob(std::move(send), lock_key, *state, std::nullopt, std::move(write));
}

}  // namespace holdfast::core

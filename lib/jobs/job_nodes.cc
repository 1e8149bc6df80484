#include "jobs/job_nodes.h"

#include <utility>

#include "absl/strings/str_cat.h"
#include "absl/strings/str_split.h"
#include "base/text.h"
#include "lock/core/key_set.h"
#include "lock/core/scripts/scripts.h"

namespace holdfast::core {
namespace {

// How long a host normally needs, at most, to report that it has started a run.
constexpr milliseconds kTimeToReport{1'000};

// Smaller differences are explained by the clocks of the nodes, and pass by themselves.
constexpr milliseconds kBlockedBeyond{5'000};

constexpr std::ptrdiff_t kRunsThatImplyResume = 10;

// J9: returns a pause or resume by an earlier release that the node's record lacks.
std::optional<JobPause> ReleasedCommand(const JobNode& node) {
  const std::vector<RunEntry>& lines = node.entries.lines();
  const JobPause& stored = node.state.pause();
  const auto version = [&](JobTime time) {
    return std::max<std::int64_t>(time.time_since_epoch().count(), stored.version + 1);
  };
  for (const RunEntry& line : lines) {
    if ((line.is_pause() || line.is_resume()) && line.fence.empty()) {
      return JobPause{version(line.began), line.is_pause(), line.began, line.owner};
    }
  }
  if (!stored.paused || lines.empty() || lines.front().is_pause()) return std::nullopt;
  // Only a resume removes the pause line. The resume line has been trimmed since.
  return JobPause{version(lines.back().began), false, lines.back().began};
}

bool HasRunSince(const JobState& state, JobTime time, JobTime now) {
  const auto is_later = [&](const auto& entry) {
    const JobRecord::Run& run = entry.second.run;
    return run.ended && time < run.began && run.began <= now;
  };
  return std::count_if(state.runs().begin(), state.runs().end(), is_later) >= kRunsThatImplyResume;
}

}  // namespace

Query ReadJobQuery(const std::string& lock_key) {
  return {&kJobScript,
          {std::string(kGuardKey), lock_key, std::string(kRunsPrefix) + lock_key,
           std::string(kJobPrefix) + lock_key}};
}

void JobNode::Update(const QueryAnswer& answer) {
  const holdfast::Reply& reply = answer.reply;
  const NodeStatus& status = answer.status;
  // A refused node may be a replica, or a second address of another node.
  answered = reply.size() == 8 && status.vote != Vote::kRefused;
  const std::string& failure = answered ? "quarantined" : answer.reason;
  trouble = absl::StrCat(status.node, ": ", status.ready ? failure : status.reason);
  looks_new = status.cause == NodeCause::kFirstWait;
  if (looks_new) trouble = status.reason;
  entries_text = answered ? reply[2].text() : "";
  state_text = answered ? reply[3].text() : "";
  entries = RunEntries::Parse(entries_text);
  state = JobState::Parse(state_text);
  locked = answered && reply[1].integer() != -2;
  if (!answered) return;
  const std::vector<std::string> lock =
      absl::StrSplit(ToAbsl(reply[0].text()), absl::MaxSplits(':', 2));
  lock_nonce = lock.size() == 3 ? lock[0] : "";
  lock_owner = lock.size() == 3 ? lock[2] : "";
  now = ParseJobTime(reply[4].text());
  const holdfast::Reply pass = reply[5], till = reply[6];
  unchecked = status.vote == Vote::kError || status.vote == Vote::kDenied;
  open = !pass.text().empty() && !unchecked;
  awaits_admission = pass.text().empty() && ParseJobTime(till.text()) <= now;
  life = absl::StrCat(ToAbsl(pass.text()), ":", ToAbsl(till.text()));
  has_guard = !till.text().empty();
  // A node without a guard may have lost anything.
  lost_up_to = has_guard ? ParseJobTime(reply[7].text()) : now + kJobClockSlack;
}

bool JobNode::IsFresh(const RunEntry& run_record) const {
  return run_record.is_run_record() && run_record.ended.empty() &&
         std::chrono::abs(now - run_record.began) < kTimeToReport;
}

// J4: a mark whose attempt still has the lock is likely to be withdrawn if the attempt fails.
JobTime JobNode::RefusesUpTo(Unknown unknown) const {
  const JobTime forgotten = unknown == Unknown::kRun ? JobTime() : lost_up_to;  // J13.
  const JobTime too_old = std::max(forgotten, now - kOldestJobTime);
  for (const RunEntry& line : entries.lines()) {
    const bool undecided = line.is_run_record() && (line.nonce == lock_nonce || IsFresh(line));
    if (!line.is_pause() && !undecided) return std::max(too_old, line.scheduled_time);
  }
  return too_old;
}

JobTime JobNode::RemembersAfter() const {
  const JobTime oldest = unchecked ? JobTime() : entries.Oldest();
  return std::max(lost_up_to, oldest == JobTime() ? now + kJobClockSlack : oldest);
}

JobNodes::JobNodes(const QueryResult& result) : quorum_(std::max(result.quorum, 1)) {
  for (const QueryAnswer& answer : result.nodes) nodes_.emplace_back().Update(answer);
}

JobTime JobNodes::Ranked(int rank, const std::function<JobTime(const JobNode&)>& time_of) const {
  std::vector<JobTime> times;
  for (const JobNode& node : nodes_) {
    if (node.answered) times.push_back(time_of(node));
  }
  std::sort(times.rbegin(), times.rend());
  return rank >= 1 && rank <= std::ssize(times) ? times[rank - 1] : JobTime();
}

JobTime JobNodes::Clock() const { return Ranked(quorum_, &JobNode::now); }

JobTime JobNodes::RefusedUpTo(Unknown unknown) const {
  return Ranked(blocking(), [unknown](const JobNode& node) { return node.RefusesUpTo(unknown); });
}

JobTime JobNodes::ForgottenUpTo() const {
  return Ranked(Count(&JobNode::answered) - quorum_ + 1,
                [](const JobNode& node) { return node.has_guard ? node.lost_up_to : JobTime(); });
}

// J3: the limit of an open node is at most 1 s ahead of its clock, unless that clock was wrong.
JobTime JobNodes::AcceptedAfter(Unknown unknown) const {
  const auto limit = [unknown](const JobNode& node) {
    return node.open ? node.RefusesUpTo(unknown) : JobTime::max();
  };
  return std::min(Ranked(Count(&JobNode::answered) - quorum_ + 1, limit),
                  Clock() + 2 * kJobClockSlack);
}

JobTime JobNodes::RememberedAfter() const {
  return Ranked(Count(&JobNode::answered) - quorum_ + 1, &JobNode::RemembersAfter);
}

JobTime JobNodes::RecordedUpTo() const {
  return Ranked(blocking(), [](const JobNode& node) { return node.entries.Latest(); });
}

std::optional<JobTime> JobNodes::BlockedUntil(const JobState& state) const {
  const JobTime resumed = state.pause().paused ? JobTime() : state.pause().at;
  const JobTime until = std::max({RecordedUpTo(), resumed, state.Decided()});
  return answered() && until > Clock() + kBlockedBeyond ? std::optional(until) : std::nullopt;
}

std::optional<StartedRun> JobNodes::Running(const JobState& state) const {
  const auto holds = [this](const std::string& nonce) {
    return !nonce.empty() && Quorum([&](const JobNode& node) { return node.lock_nonce == nonce; });
  };
  // After a rolling restart, only the record has the run. Before its report, only the marks have.
  for (const auto& [planned, run] : state.runs()) {
    if (holds(run.nonce)) return run.run.ended ? std::nullopt : std::optional(run);
  }
  for (const JobNode& node : nodes_) {
    for (const RunEntry& line : node.entries.lines()) {
      if (holds(line.nonce)) return line.AsRun();
    }
  }
  return std::nullopt;
}

std::string JobNodes::FirstWait() const {
  const auto node = std::ranges::find_if(nodes_, &JobNode::looks_new);
  return node == nodes_.end() ? "" : node->trouble;
}

std::string JobNodes::Troubles() const {
  // The scheduler explains this wait once, for all jobs.
  if (!FirstWait().empty()) return "no locks are granted during the wait on first use";
  std::vector<std::string> troubles;
  for (const JobNode& node : nodes_) {
    if (!node.answered || !node.open) troubles.push_back(node.trouble);
  }
  if (nodes_.size() == 1) return "the server is unavailable (" + Joined(troubles) + ")";
  return absl::StrCat(Count(&JobNode::open), " of ", nodes_.size(), " servers can vote, and ",
                      quorum_, " are needed (", Joined(troubles), ")");
}

void JobNodes::MergeInto(JobState& state) const {
  for (const JobNode& node : nodes_) {
    JobState facts = node.state;
    for (const RunEntry& line : node.entries.lines()) {
      if (line.is_run_record() && !line.ended.empty()) facts.Note(line.AsRun());
    }
    state.Merge(std::move(facts));
  }
  // J17: an earlier release has removed the line, which may have had a later time than this copy.
  const auto is_unlisted = [](const JobNode& node) {
    return node.state.schedule().number > 0 && node.state.listed() == JobTime();
  };
  if (state.listed() != JobTime() && Quorum(is_unlisted)) state.List(Clock());
  for (const JobNode& node : nodes_) {
    std::optional<JobPause> command = ReleasedCommand(node);
    if (!command) continue;
    // This node has missed a resume whose line the other nodes have trimmed.
    if (command->paused && HasRunSince(state, command->at, Clock())) {
      command = JobPause{command->version + 1, false, command->at};
    }
    if (answered()) command->at = std::min(command->at, Clock());
    state.Note(*command);
  }
}

}  // namespace holdfast::core

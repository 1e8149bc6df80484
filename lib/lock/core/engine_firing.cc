// Jobs that many machines start at the same planned time, but only one machine may run
// (docs/protocol.md, Once per firing). An attempt to get the lock of such a job also marks the
// instant on a quorum.
#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

#include "absl/time/time.h"
#include "base/text.h"
#include "lock/core/engine.h"

namespace holdfast::core {
namespace {

// The validity of a run without max_hold.
constexpr milliseconds kNoLimit = std::chrono::hours(24 * 365 * 100);

std::string SinceText(std::int64_t unix_ms) {
  return absl::FormatTime("since %Y-%m-%d %H:%M:%S UTC", absl::FromUnixMillis(unix_ms),
                          absl::UTCTimeZone());
}

// Returns why a job must not run. `how` is what the nodes note in place of the end of a run.
std::string WhyNot(const std::string& how, const std::string& who) {
  if (how == "paused") return "the job is paused by " + who;
  if (how == "resumed") return "the job was paused at that time, until " + who + " resumed it";
  if (how == "new") return "the job is new, so nothing is made up for";
  return "already run by " + who;
}

}  // namespace

// Asks whether the job has run. The question is sent with the attempt, so that a late caller is
// refused after one round trip.
void Engine::AskFired(AcquisitionNo a, LeaseNo lease, TimePoint now) {
  Acquisition& acquisition = acquisitions_[a];
  EndFired(a, now);
  leases_[lease].job = std::make_unique<LeaseJob>();
  leases_[lease].job->firing = *acquisition.options->firing;
  leases_[lease].job->earlier = acquisition.marked;
  const RoundNo r = NewRound(Round::Kind::kFired, lease, acquisition.deadline);
  rounds_[r].acquisition = a;
  acquisition.fired = r;
  Begin(r, now);
}

// Answers of fewer than a quorum of nodes prove nothing, since marks may be taken back.
void Engine::JudgeFired(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  const AcquisitionNo a = round.acquisition;
  const int running = round.runs.count();
  const int done = round.votes.count(Vote::kHeld) - running;
  if (std::max(running, done) >= quorum()) return RefuseJob(a, round, now);
  if (round.votes.count(Vote::kPending) == 0) EndFired(a, now);
}

void Engine::EndFired(AcquisitionNo a, TimePoint /*now*/) {
  const RoundNo r = std::exchange(acquisitions_[a].fired, RoundNo::kNone);
  if (r == RoundNo::kNone) return;
  EndRound(r);
}

void Engine::ReadFireReply(Round& round, int node, ReplyView reply, TimePoint now) {
  const std::string_view answer = reply.size() > 0 ? reply.at(0).text() : reply.text();
  if (answer == "FIRED" || answer == "FREE") return round.votes.Cast(node, Vote::kGranted);
  if (answer == "GONE") return round.votes.Cast(node, Vote::kAbsent);
  if (answer == "SHUT") return ReadShut(round, node, now);
  if (answer == "EARLY") {
    return round.votes.Cast(node, Vote::kLate, "by its clock, the job is not due yet");
  }
  if (answer == "FORGOT") {
    round.forgot.set(node);
    return round.votes.Cast(node, Vote::kQuarantined, "it may have forgotten that the job has run");
  }
  const bool runs = answer == "RUNS";
  if (!runs && answer != "DONE") return round.votes.Cast(node, Vote::kError, kUnknownAnswer);
  if (runs && leases_[round.lease].job->firing.overlap != Overlap::kSkip) {
    return round.votes.Cast(node, Vote::kGranted);
  }
  if (runs) round.runs.set(node);
  round.votes.views.resize(nodes());
  round.votes.views[node] = {};
  round.votes.views[node].holder = reply.at(1).text();
  round.votes.views[node].reason = runs ? SinceText(reply.at(2).integer()) : reply.at(2).text();
  round.votes.Cast(node, Vote::kHeld);
}

void Engine::StartFire(RoundNo won, TimePoint now) {
  const Round& grants = rounds_[won];
  const LeaseNo number = grants.lease;
  const AcquisitionNo a = grants.acquisition;
  LeaseSlot& lease = leases_[number];
  const TimePoint end = std::min(grants.deadline, lease.validity.Until(quorum()) - lease.margin);
  EndFired(a, now);  // From here on, only the marks of this attempt count.
  lease.fires = true;
  acquisitions_[a].marked.emplace_back(lease.token());
  const RoundNo r = NewRound(Round::Kind::kFire, number, end);
  rounds_[r].acquisition = a;
  for (int node = 0; node < nodes(); ++node) {
    if (lease.told.test(node)) continue;
    rounds_[r].spared.set(node);
    rounds_[r].votes.Cast(node, Vote::kAbsent);
  }
  EndRound(won);
  acquisitions_[a].round = r;
  Begin(r, now);
}

void Engine::JudgeFire(RoundNo r, TimePoint now) {
  const Round& round = rounds_[r];
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kUndecided) return;
  if (verdict == Verdict::kWon) return Win(r, now);
  if (round.votes.count(Vote::kHeld) >= quorum()) return RefuseJob(round.acquisition, round, now);
  // Nodes that refused have no mark. If no node has a mark, the usual release is enough, and needs
  // fewer rights.
  const int refused = round.votes.count(Vote::kHeld) + round.votes.count(Vote::kAbsent) +
                      round.votes.count(Vote::kLate) + round.votes.count(Vote::kQuarantined) +
                      round.votes.count(Vote::kDenied);
  leases_[round.lease].fires = refused < nodes();
  const Failure::Kind kind = KindOf(round.votes);
  const bool mixed = kind == Failure::Kind::kHeld || kind == Failure::Kind::kLost;
  // A retry cannot help, because a node never recovers forgotten marks.
  const bool final = nodes() - round.forgot.count() < quorum();
  acquisitions_[round.acquisition].final = final;
  const char* why = mixed ? "too few nodes marked that the job runs" : nullptr;
  if (final) why = "too many nodes may have forgotten whether the job has run";
  FailAttempt(r, mixed ? Failure::Kind::kUndecided : kind, why, now);
}

// In `round`, a quorum has answered that the job must not run.
void Engine::RefuseJob(AcquisitionNo a, const Round& round, TimePoint now) {
  const Acquisition& acquisition = acquisitions_[a];
  const bool running = round.runs.count() >= quorum();
  Failure failure = core::FailureOf(round.votes, options_.admission.nodes);
  failure.kind = running ? Failure::Kind::kHeld : Failure::Kind::kAlreadyRun;
  failure.remaining.reset();
  std::string how;
  for (int node = 0; node < nodes(); ++node) {
    if (round.votes.vote(node) == Vote::kHeld) how = round.votes.views[node].reason;
  }
  const std::string who = Printable(failure.holder);
  failure.summary =
      running ? "the last run still goes on, by " + who + " " + how : WhyNot(how, who);
  absl::Status status = MakeFailure(Joined(acquisition.names), failure);
  const RoundNo attempt = acquisition.round;
  if (attempt == RoundNo::kNone) {
    ClearTimer(TimerKind::kAcquisition, a);
  } else {
    Undo(attempt, now);
  }
  EndFired(a, now);
  Refuse(a, failure.kind, std::move(status));
}

// The job begins, and its lock is free for the next run. The lease stays open, because the caller
// will tell how the job ended.
void Engine::LetOthersRun(LeaseNo number, const AcquireOptions& options, TimePoint now) {
  LeaseSlot& lease = leases_[number];
  lease.unlocked = true;
  lease.valid_until = now + (options.max_hold.count() > 0 ? options.max_hold : kNoLimit);
  SetTimer(TimerKind::kLease, number, lease.valid_until - lease.margin);
  StartRelease(number, nullptr, now);
}

void Engine::TakeBackInstant(LeaseId id) {
  if (IsOpen(id)) leases_[id.slot].fires = leases_[id.slot].job != nullptr;
}

void Engine::SetHowEnded(LeaseId id, std::string how) {
  if (!IsOpen(id) || leases_[id.slot].job == nullptr) return;
  leases_[id.slot].job->how_ended = std::move(how);
}

// The outcome is sent without retries, because no decision depends on it.
void Engine::StartEnded(LeaseNo lease, TimePoint now) {
  const RoundNo r = NewRound(Round::Kind::kEnded, lease, now + options_.command_timeout);
  rounds_[r].active = false;
  rounds_[r].spared = NodeSet::First(nodes()) - leases_[lease].told;
  Launch(r, now);
}

}  // namespace holdfast::core

#include "lock/core/engine/run_records.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/text.h"
#include "lock/core/limits.h"

namespace holdfast::core {
namespace {

// A job whose runs may overlap holds no lock while it runs. Without max_hold, such a run stays
// valid for this long: in effect for ever.
constexpr milliseconds kUnlimitedRunValidity = std::chrono::hours(24 * 365 * 100);

// A call that waits for a dead holder's lock waits this much longer than the lock's TTL.
constexpr milliseconds kTimeToTakeOver{1'000};

// Returns why a job must not run. `who` has run, paused or resumed it.
std::string RefusalText(RunRefusal refusal, const std::string& who) {
  if (refusal == RunRefusal::kPaused) return "the job is paused by " + who;
  if (refusal == RunRefusal::kResumed) {
    return "the job was paused at that time, until " + who + " resumed it";
  }
  if (refusal == RunRefusal::kNewJob) return "the job is new, so nothing is caught up";
  if (refusal == RunRefusal::kClosed) return "that time or a later one has an outcome already";
  return "already run by " + who;
}

// Returns the node among `nodes` whose refusal is shown to the caller: one that names the same
// owner as most others. A node that missed the run cannot say who ran it, and so ranks last.
int MostInformativeNode(const Round& round, NodeSet nodes) {
  const Votes& votes = round.votes;
  const auto rank = [&](int node) {
    if (round.job.refusals[node] == RunRefusal::kClosed) return 0;
    int agreeing = 0;
    for (const int other : nodes) {
      if (votes.views[other].holder == votes.views[node].holder) ++agreeing;
    }
    return agreeing;
  };
  int best = *nodes.begin();
  for (const int node : nodes) {
    if (rank(node) > rank(best)) best = node;
  }
  return best;
}

// Returns the nodes that refuse this attempt, but might accept a recovery that another node calls
// for, or may yet call for. They have missed the run's start, and have only a cutoff for it (J26).
NodeSet RefusalsThatRecoveryMayLift(const Round& round) {
  NodeSet nodes;
  const bool may_be_open = round.job.next_start || round.votes.count(Vote::kPending) > 0;
  if (!round.lease().job->is_recoverable() || !may_be_open) return nodes;
  for (const int node : round.votes.nodes_with(Vote::kHeld)) {
    if (round.job.refusals[node] == RunRefusal::kClosed) nodes.set(node);
  }
  return nodes;
}

// The nodes give one answer for both causes. With Unknown::kRun, only the age can be the cause.
const char* WhyTimeIsRefused(const Firing& run, Firing::Time wall_time) {
  if (run.unknown == Unknown::kRun || run.instant <= wall_time - kMaxScheduledTimeAge) {
    return "the servers refuse a run whose time is more than 31 days ago; check that time and the "
           "clocks";
  }
  return "the servers refuse this run for good, because they may have forgotten whether it has "
         "taken place. They accept runs after the time that they name. To make this one, set its "
         "option `unknown` to run, which risks a repeat";
}

}  // namespace

void RunRecords::StartRunCheck(Acquisition& call, TimePoint now) {
  EndRunCheck(call);
  Lease& lease = call.round->lease();
  const Firing& run = *call.options->firing;
  RunStart& start = call.run_check_progress.start;
  if (start.recovery == 0) start.recorded_time = run.instant;
  lease.job =
      std::make_unique<LeaseJob>(LeaseJob{.scheduled_run = run,
                                          .earlier_nonces = call.run_check_progress.recorded_nonces,
                                          .start = start,
                                          .end = {.is_recoverable = run.recoveries > 0}});
  call.run_check_progress.round = &rounds_.New(RequestKind::kCheckRun, lease, call.deadline);
  call.run_check_progress.round->acquisition = &call;
  rounds_.Start(*call.run_check_progress.round, now);
}

// An earlier run counts only if a quorum has recorded it. Records on fewer nodes may belong to a
// failed attempt, which removes them again.
NextAction RunRecords::DecideRunCheck(Acquisition& call, TimePoint now) {
  const Round& round = *call.run_check_progress.round;
  const AcquireOptions& options = *call.options;
  const bool awaits_result = round.job.next_start && options.firing->waits_for_result;
  const bool is_new = awaits_result && !std::exchange(call.run_check_progress.awaits_result, true);
  if (is_new && options.wait.count() > 0) {
    call.deadline = std::max(call.deadline, now + options.ttl + kTimeToTakeOver);
  }
  const int running = round.job.running.count();
  const int done =
      round.votes.count(Vote::kHeld) - running - RefusalsThatRecoveryMayLift(round).count();
  if (std::max(running, done) >= context_.quorum()) return {NextAction::Step::kRefuseJob};
  if (round.votes.count(Vote::kPending) == 0) EndRunCheck(call);
  return {};
}

void RunRecords::EndRunCheck(Acquisition& call) {
  if (!call.run_check_progress.round) return;
  rounds_.End(*call.run_check_progress.round);
  call.run_check_progress.round = nullptr;
}

Round& RunRecords::NewRunRecordRound(Acquisition& call, TimePoint deadline) {
  Lease& lease = call.round->lease();
  // The read-only check for an earlier run is obsolete: the round below checks again as it writes.
  EndRunCheck(call);
  lease.job->must_withdraw_record = true;
  call.run_check_progress.recorded_nonces.emplace_back(lease.nonce());
  Round& round = rounds_.New(RequestKind::kRecordRun, lease, deadline);
  round.skipped = context_.all_nodes() - lease.on_nodes.may_have_keys;
  for (const int node : round.skipped) round.votes.Cast(node, Vote::kAbsent);
  return round;
}

NextAction RunRecords::DecideRunRecord(const Round& round, NodeSet unusable,
                                       Firing::Time wall_time) {
  const Votes& votes = round.votes;
  if (votes.verdict() == Verdict::kUndecided) return {};
  if (votes.verdict() == Verdict::kWon) return {NextAction::Step::kProceed};
  const int doubtful = RefusalsThatRecoveryMayLift(round).count();
  if (votes.count(Vote::kHeld) - doubtful >= votes.quorum()) return {NextAction::Step::kRefuseJob};
  if (doubtful > 0 && !round.job.next_start) return {};
  // The attempt has failed. The failure is final if no quorum is left without the nodes that have
  // lost their run records. Wait while the pending answers could still show that. Do not wait if a
  // node says that the run is not due yet (kLate), since it will accept a later attempt.
  const NodeSet ruled_out = round.job.forgot | unusable;
  const NodeSet may_be_ruled_out = ruled_out | votes.nodes_with(Vote::kPending);
  const bool is_final = round.job.forgot.any() && votes.PreventsQuorum(ruled_out.count());
  const bool may_be_final = ruled_out.any() && votes.PreventsQuorum(may_be_ruled_out.count());
  if (!is_final && may_be_final && votes.count(Vote::kLate) == 0) return {};
  // A node that refused has written no run record. If all refused, a plain release is enough, which
  // needs fewer ACL permissions than a withdrawal.
  const int refused = votes.count(Vote::kHeld) + votes.count(Vote::kAbsent) +
                      votes.count(Vote::kLate) + votes.count(Vote::kQuarantined) +
                      votes.count(Vote::kDenied);
  round.lease().job->must_withdraw_record = refused < votes.node_count();
  if (is_final) {
    // A retry cannot help, because a node never recovers run records that it has lost.
    NextAction refusal = NextAction::Fail(
        Failure::Kind::kRunRefused, WhyTimeIsRefused(round.lease().job->scheduled_run, wall_time));
    refusal.is_final = true;
    return refusal;
  }
  const Failure::Kind kind = FailureKindOf(votes);
  if (kind != Failure::Kind::kHeld && kind != Failure::Kind::kLost) return NextAction::Fail(kind);
  return NextAction::Fail(Failure::Kind::kUndecided, "the start of the job could not be recorded");
}

// The client chooses the number for all nodes. If each node counted for itself, those that have
// missed a start would allow too many.
bool RunRecords::SwitchToRecovery(Acquisition& call, TimePoint now) {
  const std::optional<RunStart>& needed = call.round->job.next_start;
  if (!needed || needed->recovery > call.options->firing->recoveries) return false;
  if (!call.run_check_progress.start.RaiseTo(*needed)) return false;
  // The attempt has not failed through any fault, so even a call that does not wait gets another.
  call.deadline = std::max(call.deadline, context_.Deadline(now));
  // The next attempt overtakes this one's withdrawal on a node that must load the script (rule 16).
  call.round->lease().on_nodes.has_overtaken_release = true;
  return true;
}

Failure RunRecords::RefusalOf(const Round& round) const {
  const bool is_running = round.job.running.count() >= context_.quorum();
  Failure failure = FailureOf(round.votes, context_.options.admission.nodes);
  failure.kind = is_running ? Failure::Kind::kHeld : Failure::Kind::kAlreadyRun;
  failure.remaining.reset();
  const NodeSet done = round.votes.nodes_with(Vote::kHeld) - round.job.running;
  const int node = MostInformativeNode(round, is_running ? round.job.running : done);
  const NodeView& view = round.votes.views[node];
  const RunRefusal refusal = round.job.refusals[node];
  failure.holder = view.holder;
  failure.paused = refusal == RunRefusal::kPaused;
  const std::string who = Visible(failure.holder);
  if (is_running) {
    failure.summary = "the previous run is still in progress, by " + who + " " + view.reason;
  } else {
    failure.summary = RefusalText(refusal, who);
  }
  return failure;
}

void RunRecords::OnAcquired(Lease& lease, milliseconds max_hold, TimePoint now) {
  lease.job->must_withdraw_record = false;
  if (lease.job->scheduled_run.overlap != Overlap::kAllow) return;
  // The lock is free for the next run. The caller keeps its LeaseId, with which it will report how
  // the job ended.
  leases_.MarkRunningWithoutLock(lease,
                                 now + (max_hold.count() > 0 ? max_hold : kUnlimitedRunValidity));
  releases_.Start(lease, nullptr, now);
}

void RunRecords::CastEarlierRunVote(Round& round, int node, const answer::EarlierRun& run) {
  using State = answer::EarlierRun::State;
  if (run.state == State::kUnsure) {
    round.lease().job->may_repeat = true;
    round.votes.Cast(node, Vote::kGranted);
    return;
  }
  if (run.state == State::kForgotten) {
    Firing::Time& latest = round.votes.refused_up_to;
    if (round.job.forgot.none() || run.refused_up_to > latest) latest = run.refused_up_to;
    round.job.forgot.set(node);
    round.votes.Cast(node, Vote::kQuarantined,
                     "it may have lost the record of a run, so it refuses runs up to " +
                         FormatUtc(run.refused_up_to));
    return;
  }
  const bool leaves_run_to_holder =
      run.state == State::kInProgress && !round.lease().job->scheduled_run.waits_for_result;
  const bool is_open = run.state == State::kInProgress || run.state == State::kInterrupted;
  if (is_open && !leaves_run_to_holder) {
    if (!round.job.next_start) round.job.next_start.emplace();
    round.job.next_start->RaiseTo(run.next_start);
    // In the check, it is up to the lock whether the attempt goes on.
    const bool is_check = round.kind() == RequestKind::kCheckRun;
    round.votes.Cast(node, is_check ? Vote::kGranted : Vote::kAbsent,
                     is_check ? "" : "it has an interrupted start of this run");
    return;
  }
  if (run.state == State::kRunning) {
    // Only Overlap::kSkip gives up a run because the previous one is in progress.
    if (round.lease().job->scheduled_run.overlap != Overlap::kSkip) {
      round.votes.Cast(node, Vote::kGranted);
      return;
    }
    round.job.running.set(node);
  }
  round.job.refusals[node] = run.refusal;
  NodeView& view = round.votes.ViewOf(node);
  view = {};
  view.holder = run.owner;
  view.reason = run.detail;
  round.votes.Cast(node, Vote::kHeld);
}

void RunRecords::WithdrawRunAtRelease(LeaseId id) {
  const Lease* const lease = leases_.FindById(id);
  if (lease != nullptr && lease->job != nullptr) lease->job->must_withdraw_record = true;
}

void RunRecords::SetRunEnd(LeaseId id, RunEnd end) {
  const Lease* const lease = leases_.FindById(id);
  if (lease == nullptr || lease->job == nullptr) return;
  end.is_recoverable = lease->job->is_recoverable();
  lease->job->end = std::move(end);
}

}  // namespace holdfast::core

#include "lock/core/engine/run_records.h"

#include <algorithm>
#include <memory>
#include <utility>

#include "base/text.h"

namespace holdfast::core {
namespace {

// The validity of a run without max_hold.
constexpr milliseconds kNoLimit = std::chrono::hours(24 * 365 * 100);

// Returns why a job must not run. `how` is what the nodes store in place of the end of a run.
std::string WhyNot(const std::string& how, const std::string& who) {
  if (how == "paused") return "the job is paused by " + who;
  if (how == "resumed") return "the job was paused at that time, until " + who + " resumed it";
  if (how == "new") return "the job is new, so nothing is caught up";
  if (how.starts_with("closed")) return "that time or a later one has an outcome already";
  return "already run by " + who;
}

// Returns the answer among `nodes` whose owner most of them name. A node that missed a run knows
// only that its time is closed, so that answer counts last.
const NodeView& BestWitness(const Votes& votes, NodeSet nodes) {
  const auto rank = [&](int node) {
    int agreeing = 0;
    for (const int other : nodes) agreeing += votes.views[other].holder == votes.views[node].holder;
    return votes.views[node].reason.starts_with("closed") ? 0 : agreeing;
  };
  int best = *nodes;
  for (const int node : nodes) {
    if (rank(node) > rank(best)) best = node;
  }
  return votes.views[best];
}

}  // namespace

void RunRecords::StartCheck(Acquisition& call, TimePoint now) {
  EndCheck(call);
  Lease& lease = call.round->lease();
  lease.job = std::make_unique<LeaseJob>(LeaseJob{*call.options->firing, call.job.recorded_nonces});
  call.job.round = &rounds_.New(RequestKind::kCheckRun, lease, call.deadline);
  call.job.round->acquisition = &call;
  rounds_.Start(*call.job.round, now);
}

// Answers of fewer than a quorum of nodes prove nothing, because marks may be undone.
Next RunRecords::DecideCheck(Acquisition& call) {
  const Round& round = *call.job.round;
  const int running = round.job.running.count();
  const int done = round.votes.count(Vote::kHeld) - running;
  if (std::max(running, done) >= context_.quorum()) return {Next::Step::kRefuseJob};
  if (round.votes.count(Vote::kPending) == 0) EndCheck(call);
  return {};
}

void RunRecords::EndCheck(Acquisition& call) {
  if (call.job.round) rounds_.End(*std::exchange(call.job.round, nullptr));
}

Round& RunRecords::NewRecordRound(Acquisition& call, TimePoint deadline) {
  Lease& lease = call.round->lease();
  EndCheck(call);  // From here on, only the marks of this attempt count.
  lease.job->must_withdraw = true;
  call.job.recorded_nonces.emplace_back(lease.token());
  Round& round = rounds_.New(RequestKind::kRecordRun, lease, deadline);
  round.skipped = context_.all_nodes() - lease.on_nodes.may_have_keys;
  for (const int node : round.skipped) round.votes.Cast(node, Vote::kAbsent);
  return round;
}

Next RunRecords::DecideRecord(const Round& round) {
  const Votes& votes = round.votes;
  if (votes.verdict() == Verdict::kUndecided) return {};
  if (votes.verdict() == Verdict::kWon) return {Next::Step::kProceed};
  if (votes.count(Vote::kHeld) >= votes.quorum()) return {Next::Step::kRefuseJob};
  // If a node is away, the first FORGOT decides each attempt. Only the other answers show that a
  // retry cannot help. A node that is not that far yet accepts a later attempt.
  const int forgot = round.job.forgot.count();
  const bool is_final = votes.Blocks(forgot);
  const bool may_be_final = forgot > 0 && votes.Blocks(forgot + votes.count(Vote::kPending));
  if (!is_final && may_be_final && votes.count(Vote::kLate) == 0) return {};
  // Nodes that refused have no mark. If no node has a mark, the usual release is enough, and needs
  // fewer ACL permissions.
  const int refused = votes.count(Vote::kHeld) + votes.count(Vote::kAbsent) +
                      votes.count(Vote::kLate) + votes.count(Vote::kQuarantined) +
                      votes.count(Vote::kDenied);
  round.lease().job->must_withdraw = refused < votes.nodes();
  Next next = Next::Fail(KindOf(votes));
  if (next.kind == Failure::Kind::kHeld || next.kind == Failure::Kind::kLost) {
    next = Next::Fail(Failure::Kind::kUndecided, "the start of the job could not be recorded");
  }
  // A retry cannot help, because a node never recovers forgotten marks.
  next.final = is_final;
  if (next.final) {
    next.summary =
        "the servers may have forgotten whether the job has run; start it again after the time "
        "that they name, or set its option `unknown` to run, which risks a repeat";
  }
  return next;
}

Failure RunRecords::RefusalOf(const Round& round) const {
  const bool running = round.job.running.count() >= context_.quorum();
  Failure failure = FailureOf(round.votes, context_.options.admission.nodes);
  failure.kind = running ? Failure::Kind::kHeld : Failure::Kind::kAlreadyRun;
  failure.remaining.reset();
  const NodeSet done = round.votes.nodes_with(Vote::kHeld) - round.job.running;
  const NodeView& witness = BestWitness(round.votes, running ? round.job.running : done);
  failure.holder = witness.holder;
  const std::string& how = witness.reason;
  failure.paused = how == "paused";
  const std::string who = Visible(failure.holder);
  failure.summary =
      running ? "the previous run is still in progress, by " + who + " " + how : WhyNot(how, who);
  return failure;
}

void RunRecords::OnAcquired(Lease& lease, milliseconds max_hold, TimePoint now) {
  lease.job->must_withdraw = false;
  if (lease.job->scheduled_run.overlap != Overlap::kAllow) return;
  // The lock is free for the next run. The lease stays open, because the caller will report how the
  // job ended.
  leases_.Unlock(lease, now + (max_hold.count() > 0 ? max_hold : kNoLimit));
  releases_.Start(lease, nullptr, now);
}

void RunRecords::Count(Round& round, int node, const answer::EarlierRun& run) {
  if (run.state == answer::EarlierRun::State::kUnsure) {
    round.lease().job->may_repeat = true;
    return round.votes.Cast(node, Vote::kGranted);
  }
  if (run.state == answer::EarlierRun::State::kForgotten) {
    Firing::Time& latest = round.votes.refused_up_to;
    if (round.job.forgot.none() || run.refused_up_to > latest) latest = run.refused_up_to;
    round.job.forgot.set(node);
    return round.votes.Cast(
        node, Vote::kQuarantined,
        "it may have forgotten a run, so it refuses runs up to " + FormatUtc(run.refused_up_to));
  }
  const bool running = run.state == answer::EarlierRun::State::kRunning;
  if (running && round.lease().job->scheduled_run.overlap != Overlap::kSkip) {
    return round.votes.Cast(node, Vote::kGranted);
  }
  if (running) round.job.running.set(node);
  NodeView& view = round.votes.ViewOf(node) = {};
  view.holder = run.owner;
  view.reason = run.detail;
  round.votes.Cast(node, Vote::kHeld);
}

void RunRecords::WithdrawRun(LeaseId id) {
  const Lease* const lease = leases_.FindOpen(id);
  if (lease != nullptr && lease->job != nullptr) lease->job->must_withdraw = true;
}

void RunRecords::SetHowEnded(LeaseId id, std::string how) {
  const Lease* const lease = leases_.FindOpen(id);
  if (lease != nullptr && lease->job != nullptr) lease->job->how_ended = std::move(how);
}

}  // namespace holdfast::core

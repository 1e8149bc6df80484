#include "lock/core/engine/survival_check.h"

#include <string>
#include <utility>

#include "absl/strings/str_cat.h"
#include "base/text.h"

namespace holdfast::core {
namespace {

// A replica reports its offset once per second, so this allows for one late report.
constexpr milliseconds kLongestWaitForReplicas{2'500};
constexpr milliseconds kReplicaPollInterval{50};

// Returns the failure of a check that too few nodes have passed.
NextAction FailSurvivalCheck(const Acquisition& call) {
  const SurvivalProgress& progress = call.survival;
  if (progress.is_refused) {
    return NextAction::Fail(Failure::Kind::kMisconfigured,
                            "the server cannot keep a lock for that long");
  }
  if (progress.lacks_copy) {
    return NextAction::Fail(Failure::Kind::kNoQuorum, "the server cannot keep the lock yet");
  }
  return NextAction::Fail(FailureKindOf(call.round->votes));
}

}  // namespace

bool SurvivalCheck::IsDue(const Acquisition& call) const {
  const bool outlasts_quarantine = call.options->keep_for > context_.options.admission.max_ttl;
  if (!outlasts_quarantine || call.survival.is_confirmed) return false;
  return HasOneServer() && !nodes_.admission().is_disposable();
}

bool SurvivalCheck::HasOneServer() const {
  if (!context_.options.admission.is_single_cluster) return context_.node_count() == 1;
  const NodeSet seats = nodes_.connected();
  const auto server_of = [this](int seat) { return nodes_.admission().server_info(seat).run_id; };
  for (const int seat : seats) {
    if (server_of(seat) != server_of(*seats.begin())) return false;
  }
  return true;
}

Round& SurvivalCheck::NewRoundBeforeAttempt(Acquisition& call, Lease& no_lock) {
  call.survival.lacks_copy = false;
  Round& round = rounds_.New(RequestKind::kCheckSurvival, no_lock, call.deadline);
  Rounds::AwaitFirstConnects(round, call.started_at, call.deadline);
  return round;
}

Round& SurvivalCheck::NewFirstRound(Acquisition& call, TimePoint now) {
  call.survival = {.waits_until = now + kLongestWaitForReplicas};
  return rounds_.New(RequestKind::kCheckSurvival, call.round->lease(), context_.Deadline(now));
}

Round& SurvivalCheck::NewFurtherRound(Acquisition& call, TimePoint now) {
  call.survival.lacks_copy = false;
  call.survival.has_waited = true;
  return rounds_.New(RequestKind::kCheckSurvival, call.round->lease(), context_.Deadline(now));
}

void SurvivalCheck::CastVote(Round& round, int node, const answer::Safeguards& safeguards) const {
  if (!round.is_active()) return;
  Acquisition& call = *round.acquisition;
  SurvivalProgress& progress = call.survival;
  if (!IsDue(call)) {
    round.votes.Cast(node, Vote::kGranted);
    return;
  }
  const bool has_lock = call.stage == Acquisition::Stage::kCheckingKeptLock;
  if (progress.replication_id != safeguards.replication_id) {
    progress.replication_id = safeguards.replication_id;
    progress.needed_offset = has_lock ? safeguards.offset : 0;
  }
  if (std::optional<NodeProblem> risk = RiskOf(safeguards)) {
    progress.is_refused = true;
    round.votes.Cast(node, *std::move(risk));
  } else if (std::optional<NodeProblem> lag = LagOf(safeguards, progress)) {
    progress.lacks_copy = true;
    round.votes.Cast(node, *std::move(lag));
  } else {
    round.votes.Cast(node, Vote::kGranted);
  }
}

std::optional<NodeProblem> SurvivalCheck::RiskOf(const answer::Safeguards& safeguards) const {
  const AdmissionOptions& options = context_.options.admission;
  Explanation risks;
  const auto add = [&](WarningKind kind, const std::string& risk, const char* remedy) {
    absl::StrAppend(&risks.problem, risks.problem.empty() ? "" : ", and ", risk);
    risks.remedies.emplace_back(remedy);
    risks.remedies.push_back("To accept this risk, set " +
                             AcknowledgementOf(kind, options.setting_style));
  };
  if (NeedsReplica(safeguards) && !safeguards.expects_replica && !safeguards.awaits_file) {
    add(WarningKind::kPersistence, "it has neither an append-only file nor a replica",
        "Set appendonly yes, also in the server's configuration file, or add a replica that takes "
        "over after a crash");
  }
  if (safeguards.policy.starts_with("allkeys-") && !HasAcknowledged(WarningKind::kEviction)) {
    add(WarningKind::kEviction, "its maxmemory-policy is " + Printable(safeguards.policy),
        "Set maxmemory-policy to volatile-lru or noeviction");
  }
  if (risks.problem.empty()) return std::nullopt;
  risks.problem += ", so a lock that is kept for longer than " + FormatDuration(options.max_ttl) +
                   " could end early without notice";
  return AdvisedProblem(Vote::kRefused, risks.problem, risks.remedies);
}

std::optional<NodeProblem> SurvivalCheck::LagOf(const answer::Safeguards& safeguards,
                                                const SurvivalProgress& progress) const {
  const bool is_behind = safeguards.replicas > 0 && !AcceptsFailovers() &&
                         safeguards.copied_offset < progress.needed_offset;
  if (!is_behind && !NeedsReplica(safeguards)) return std::nullopt;
  if (!is_behind && safeguards.awaits_file) {
    return AdvisedProblem(
        Vote::kError,
        "it is still writing its first append-only file, so a crash could end a kept lock",
        {"Try again when INFO shows aof_rewrite_in_progress:0 and aof_rewrite_scheduled:0"});
  }
  NodeProblem problem = AdvisedProblem(
      Vote::kError,
      "fewer than half of its replicas are online and up to date, so a crash could end a kept lock",
      {"Try again when the replicas have caught up",
       "If they were removed on purpose, set appendonly yes, and run `holdfast reconfigure` with "
       "the clients' settings"});
  problem.cause = NodeCause::kTooFewReplicas;
  return problem;
}

bool SurvivalCheck::NeedsReplica(const answer::Safeguards& safeguards) const {
  if (safeguards.replicas > 0 || !safeguards.lacks_file) return false;
  // These users have no replica watch, which would remember a replica that is away for a while.
  if (AcceptsFailovers() && (safeguards.expects_replica || safeguards.has_backlog)) return false;
  return !HasAcknowledged(WarningKind::kPersistence);
}

bool SurvivalCheck::AcceptsFailovers() const {
  return HasAcknowledged(WarningKind::kLostReplicas) || nodes_.admission().TrustsFailover(0);
}

bool SurvivalCheck::HasAcknowledged(WarningKind kind) const {
  return IsAcknowledged(kind, context_.options.admission.acknowledged_warnings);
}

NextAction SurvivalCheck::DecideBeforeAttempt(Acquisition& call, TimePoint now) {
  const Verdict verdict = call.round->votes.verdict();
  if (verdict == Verdict::kUndecided) return {};
  if (verdict == Verdict::kLost) return FailSurvivalCheck(call);
  call.survival = {.may_attempt = true};
  return {.step = NextAction::Step::kRepeat, .start_at = now};
}

NextAction SurvivalCheck::Decide(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  SurvivalProgress& progress = call.survival;
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kUndecided) return {};
  if (verdict == Verdict::kWon) {
    progress.is_confirmed = true;
    // A last extension makes up for the kept time and the validity that the wait has taken.
    return {progress.has_waited ? NextAction::Step::kKeepAgain : NextAction::Step::kProceed};
  }
  if (!progress.lacks_copy || now >= progress.waits_until) {
    progress.awaits_release_until = context_.Deadline(now);
    return FailSurvivalCheck(call);
  }
  if (round.is_overdue()) return {NextAction::Step::kCheckAgain};
  rounds_.StopWaitingAt(round, now + kReplicaPollInterval);
  return {};
}

}  // namespace holdfast::core

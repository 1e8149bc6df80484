#include "lock/core/engine/retries.h"

#include <algorithm>
#include <utility>

#include "lock/core/messages/node_problems.h"

namespace holdfast::core {
namespace {

// How long a call waits for a node that is a replica. After a failover, the node's address may soon
// lead to the new master. After this time, the node counts as misconfigured.
constexpr std::chrono::seconds kLongestFailover{30};

// A waiting call starts its last attempt this long before its deadline.
constexpr milliseconds kLastAttemptLeadTime{20};

}  // namespace

void Retries::SaveFailure(Acquisition& call, Round& round, const NextAction& failure) {
  call.retry.failure_kind = failure.kind;
  call.retry.summary = failure.summary;
  std::swap(call.votes, round.votes);
  // The swap has left the round with stale votes. Reset them, because nodes may still answer it.
  round.votes.Reset(call.votes.node_count(), call.votes.quorum());
}

Failure Retries::LastFailureOf(const Acquisition& call, bool has_forgotten_runs) const {
  const std::vector<std::string>& nodes = context_.options.admission.nodes;
  if (call.retry.summary == nullptr) return FailureOf(call.votes, nodes);
  Failure failure = {.kind = call.retry.failure_kind,
                     .summary = call.retry.summary,
                     .votes = VotesWithReasons(call.votes, nodes)};
  if (has_forgotten_runs) failure.refused_up_to = call.votes.refused_up_to;
  return failure;
}

bool Retries::AllowExtraAttempt(Acquisition& call, const NextAction& failure, TimePoint now) const {
  if (!LacksAnswers(failure.kind) || failure.is_final || now >= call.deadline) return false;
  // A disposable server that has refused the attempt may be about to open again (rule 18).
  const bool was_shut = call.round->votes.count(Vote::kQuarantined) > 0;
  if (was_shut && nodes_.admission().is_checking_disposable_server()) return true;
  const NodeSet broken = call.round->lease().on_nodes.lost_answer & nodes_.reconnecting();
  if ((broken - call.retry.extra_attempt_nodes).none()) return false;
  call.retry.extra_attempt_nodes |= broken;
  return true;
}

void Retries::ExtendWaitForQuarantine(Acquisition& call, TimePoint now) const {
  const AcquireOptions& options = *call.options;
  if (!options.firing || !options.firing->waits_for_quarantine) return;
  // Do not extend the wait a second time. A node that is found in quarantine after the original
  // wait has lost its data again, perhaps with the record of this run. With kSkip, such a node
  // refuses the run anyway.
  if (options.firing->unknown == Unknown::kSkip && now > call.started_at + options.wait) return;
  for (const int node : context_.all_nodes()) {
    if (const auto left = nodes_.admission().QuarantineTimeLeft(node, now)) {
      call.deadline = std::max(call.deadline, now + *left + options.wait);
    }
  }
}

// These quarantines begin at the first contact. If cron is the only client, its next run meets one,
// however long ago the cause was. So a job outlasts them even if it does not wait for locks (F10).
void Retries::ExtendWaitForRestartOrFailover(Acquisition& call, TimePoint now) const {
  if (!call.options->firing) return;
  // A server that restarts again and again must not hold the call for ever.
  const TimePoint limit = call.started_at + call.options->wait + context_.options.admission.max_ttl;
  if (call.retry.outlasts_quarantine && now > limit) return;
  const Admission& admission = nodes_.admission();
  for (const int node : context_.all_nodes()) {
    const std::optional<milliseconds> left = admission.QuarantineTimeLeft(node, now);
    if (!left) continue;
    const NodeCause cause = ProblemOfAdmission(admission, node, now).cause;
    if (cause != NodeCause::kRestarted && cause != NodeCause::kTrustedFailover) continue;
    call.retry.outlasts_quarantine = true;
    call.deadline = std::max(call.deadline, context_.Deadline(now + *left));
  }
}

bool Retries::IsRetryHopeless(const Acquisition& call, TimePoint now) const {
  if (call.votes.HasLimitMismatch() || call.survival.is_refused) return true;
  if (call.retry.failure_kind == Failure::Kind::kOther) return true;  // Permission denied.
  const AcquireOptions& options = *call.options;
  const NodeTable::TolerableProblems tolerable = {
      .replica_role = now < call.started_at + kLongestFailover,
      .bad_certificate = options.wait < kWaitForever && !options.ends_at_refused_certificate};
  const bool lacks_nodes = call.retry.failure_kind == Failure::Kind::kMisconfigured ||
                           call.retry.failure_kind == Failure::Kind::kNoQuorum;
  return lacks_nodes && call.votes.PreventsQuorum(nodes_.RefusingNodes(tolerable).count());
}

bool Retries::ScheduleRetry(Acquisition& call, bool has_only_tried, TimePoint now) {
  const AcquireOptions& options = *call.options;
  const bool is_out_of_attempts = options.max_attempts > 0 && call.attempts >= options.max_attempts;
  const bool wants_retry = options.wait.count() > 0 && !is_out_of_attempts;
  const bool awaits_opening =
      call.retry.outlasts_quarantine && call.retry.failure_kind == Failure::Kind::kNoQuorum;
  if (!(wants_retry || awaits_opening) || IsRetryHopeless(call, now)) return false;
  const nanoseconds jitter = std::min(options.retry_jitter, options.retry_delay);
  const nanoseconds delay =
      options.retry_delay - jitter + context_.RandomTime(2 * jitter + nanoseconds(1));
  // If the wait would end during the delay, there is a last attempt shortly before the end, which
  // leaves some time for the answers. A call with a shorter wait still asks for its turn (Q5).
  const TimePoint last_chance = call.deadline - kLastAttemptLeadTime;
  if (now >= last_chance && !has_only_tried) return false;
  const TimePoint retry_at = std::min(now + delay, last_chance);

  const bool may_queue = queue_.MayQueue(call);
  const bool is_contended = call.retry.failure_kind == Failure::Kind::kHeld ||
                            call.retry.failure_kind == Failure::Kind::kUndecided;
  if (is_contended && may_queue) nodes_.Subscribe(now);
  // Queuing needs Pub/Sub subscriptions. After a first attempt they may still be under way, so the
  // call expects to queue even if the client is not listening yet.
  const bool will_queue = may_queue && (call.attempts == 1 || queue_.IsListening());
  permits_.BlockReaders(call, will_queue, retry_at, now);
  const bool queues_at_once = queue_.ChooseNameToWaitFor(call);
  context_.SetTimer(Timer::kAcquisition, call.number, queues_at_once ? now : retry_at);
  return true;
}

}  // namespace holdfast::core

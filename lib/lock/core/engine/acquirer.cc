#include "lock/core/engine/acquirer.h"

#include <algorithm>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "lock/core/failure.h"

namespace holdfast::core {
namespace {

// A replica may be the old master after a fail-over, whose address will soon lead to the new one.
// After this time, a replica counts as a mistake in the configuration.
constexpr std::chrono::seconds kFailOver{30};

// How long before the end of a wait its last attempt starts.
constexpr milliseconds kLastChance{20};

Failure Cancellation(const char* summary = "the client was closed") {
  return {.kind = Failure::Kind::kCancelled, .summary = summary};
}

// Rule 3: the fence is the largest counter among the nodes that granted the lock. Returns whether
// these nodes agree on it, for each name.
bool SetFences(const Round& round) {
  absl::InlinedVector<std::int64_t, 1>& fences = round.lease().fences;
  bool agreed = true;
  for (const int node : round.votes.nodes_with(Vote::kGranted)) {
    const auto counters = round.counters.begin() + node * fences.size();
    for (std::size_t i = 0; i < fences.size(); ++i) {
      agreed = agreed && (fences[i] == 0 || fences[i] == counters[i]);
      fences[i] = std::max(fences[i], counters[i]);
    }
  }
  return agreed;
}

// An attempt that is ended before its answers have come says nothing about the lock or the nodes.
bool LacksAnswers(Failure::Kind kind) {
  return kind == Failure::Kind::kNoQuorum || kind == Failure::Kind::kUndecided;
}

void KeepResult(Acquisition& call, Round& round, const Next& failure) {
  call.failed_as = failure.kind;
  call.summary = failure.summary;
  std::swap(call.votes, round.votes);
  round.votes.Reset(call.votes.nodes(), call.votes.quorum());  // Late answers still vote.
}

}  // namespace

Acquirer::Acquirer(Engine& engine, Context& context, Report& report, NodeTable& nodes,
                   Rounds& rounds, Leases& leases, Extensions& extensions, Releases& releases,
                   RunRecords& jobs, Permits& permits, WaitQueue& queue)
    : engine_(engine),
      context_(context),
      report_(report),
      nodes_(nodes),
      rounds_(rounds),
      leases_(leases),
      extensions_(extensions),
      releases_(releases),
      jobs_(jobs),
      permits_(permits),
      queue_(queue) {}

void Acquirer::Acquire(std::uint64_t call_id, std::span<const std::string> names,
                       const AcquireOptions& options, AcquireDone done, TimePoint now) {
  const AcquisitionNumber number = pool_.Take();
  Acquisition& call = pool_[number];
  call.number = number;
  static_cast<Progress&>(call) = {};
  call.call_id = call_id;
  call.done = std::move(done);
  call.names = names;
  call.options = &options;
  call.started = now;
  call.deadline = options.wait.count() > 0 ? now + options.wait : context_.Deadline(now);
  call.waiting = {.name = names.size() == 1 ? 0 : -1};
  call.slot = {};
  call.job.recorded_nonces.clear();
  if (call_id != 0) cancellable_[call_id] = &call;
  closed_ ? Abort(call, Cancellation(), now) : StartAttempt(call, now);
}

void Acquirer::SetStage(Acquisition& call, Stage stage, Round* round) {
  Assert((stage == Stage::kBetweenAttempts) == (round == nullptr),
         "only a paused call has no round");
  call.stage = stage;
  call.round = round;
  if (round != nullptr) round->acquisition = &call;
}

// Rule 5: each attempt has a new nonce. The release of the previous attempt was sent when that
// attempt failed, so it comes first in the stream of each node.
void Acquirer::StartAttempt(Acquisition& call, TimePoint now) {
  const AcquireOptions& options = *call.options;
  const bool queues = queue_.NextAttemptQueues(call, now);
  if (!queues) throttle_.Dismiss(call);
  if (queues && !throttle_.Admit(call, now)) return;
  ++call.attempts;
  ++context_.counters.attempts;
  // Rule 11: this attempt may wait, and send its nonce on a new connection.
  if (!nodes_.gate().open() || nodes_.reconnecting().any()) context_.randomness.Discard();
  Lease& lease =
      leases_.New(queues ? call.names.subspan(call.waiting.name, 1) : call.names, options.ttl);
  Round& round =
      rounds_.New(queues ? RequestKind::kWait : RequestKind::kAcquire, lease, call.deadline);
  round.proposed_fence = nodes_.ProposeFenceForAttempt(now);
  SetStage(call, queues ? Stage::kQueued : Stage::kAsking, &round);
  if (Shares(options)) permits_.PrepareAttempt(call);
  if (queues) queue_.Enqueue(call, now);
  if (Shares(options)) lease.queue.ticket = queue_.TicketOf(call, now);
  if (options.firing) jobs_.StartCheck(call, now);
  rounds_.Start(round, now);
}

void Acquirer::Count(Round& round, int node, const answer::Busy& busy, TimePoint now) {
  NodeView& view = round.votes.ViewOf(node);
  view.ttl = busy.ttl;
  view.holder = busy.holder;
  view.counter = static_cast<std::uint64_t>(busy.counter);
  // If the caller wants several names, the reason is the name that is held.
  const KeySet& keys = round.lease().keys;
  view.reason = keys.size() > 1 && busy.name >= 0 ? keys.name(busy.name) : "";
  if (round.acquisition && round.acquisition->names.size() > keys.size()) {
    view.reason = keys.name(0);
  }
  if (round.acquisition && round.acquisition->stage == Stage::kAsking) {
    round.lease().on_nodes.overtook |= rounds_.HasOvertaken(*round.acquisition, node);
  }
  nodes_.ObserveCounter(busy.counter);
  nodes_.OnHeard(node, round.sent());
  Permits::CountHolders(round, node, busy);
  queue_.CountEntry(round, node, busy, now);
  round.votes.Cast(node, Vote::kHeld);
}

void Acquirer::Decide(Round& round, TimePoint now) {
  Acquisition& call = *round.acquisition;
  const bool is_check = round.kind() == RequestKind::kCheckRun;
  Assert(&round == &*(is_check ? call.job.round : call.round), "a call knows its active rounds");
  const Next next = is_check ? jobs_.DecideCheck(call) : DecideStage(call, now);
  if (next.step == Next::Step::kRefuseJob) return Abort(call, jobs_.RefusalOf(round), now);
  Act(call, next, now);
}

Next Acquirer::DecideStage(Acquisition& call, TimePoint now) {
  const Round& round = *call.round;
  if (call.stage == Stage::kRequeuing) return {};
  if (call.stage == Stage::kQueued) {
    const int answered = context_.node_count() - round.votes.count(Vote::kPending);
    if (answered >= context_.quorum()) throttle_.Dismiss(call);
    return queue_.Decide(call, now);
  }
  if (call.stage == Stage::kFinalising) return DecideFinalise(round);
  if (call.stage == Stage::kRecordingRun) return RunRecords::DecideRecord(round);
  const bool overtook = round.lease().on_nodes.overtook;
  if (overtook && now < call.deadline) return {.step = Next::Step::kRepeat, .at = now};
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kUndecided) return {};
  if (verdict == Verdict::kLost) return Next::Fail(KindOf(round.votes));
  if (!Permits::HasSlot(round)) return permits_.DecideDisagreement(call, now);
  return {Next::Step::kProceed};
}

Next Acquirer::DecideFinalise(const Round& round) {
  const int final = round.votes.count(Vote::kGranted);
  if (context_.node_count() - round.votes.count(Vote::kPending) > final) {
    ++context_.counters.finalise_failed;
    return Next::Fail(Failure::Kind::kUndecided, "its fence could not be made final");
  }
  if (final < context_.node_count() - round.skipped.count()) return {};
  ++context_.counters.finalised;
  return {Next::Step::kProceed};
}

void Acquirer::OnTimer(AcquisitionNumber number, TimePoint now) {
  Acquisition& call = pool_[number];
  if (call.stage == Stage::kBetweenAttempts) return StartAttempt(call, now);
  if (call.stage == Stage::kRequeuing) return Requeue(call, now);
  Assert(call.stage == Stage::kQueued, "only a paused or queued call has a timer");
  Act(call, queue_.OnTimer(call, now), now);
}

void Acquirer::Act(Acquisition& call, const Next& next, TimePoint now) {
  switch (next.step) {
    case Next::Step::kWait:
    case Next::Step::kRefuseJob:  // See Decide().
      return;
    case Next::Step::kProceed:
      return Proceed(call, now);
    case Next::Step::kRequeue:
      return Requeue(call, now);
    case Next::Step::kTakeAll:
      Undo(call, now);
      return StartAttempt(call, now);
    case Next::Step::kRepeat:
      return Repeat(call, next.at, now);
    case Next::Step::kFail:
      return EarnsRepeat(call, next, now) ? Repeat(call, now, now) : FailAttempt(call, next, now);
  }
}

// The stages after the grant are kFinalising and kRecordingRun, in this order. Most calls need
// neither.
void Acquirer::Proceed(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  if (call.stage == Stage::kAsking || call.stage == Stage::kQueued) {
    permits_.KeepAgreedSlot(round, now);
    const bool agreed = !context_.options.fencing || SetFences(round);
    if (!agreed) return Advance(call, Stage::kFinalising, NewFinalise(round), now);
    if (context_.options.fencing) ++context_.counters.final_in_one_round_trip;
  }
  if (call.stage == Stage::kRecordingRun || !call.options->firing) return Win(call, now);
  Advance(call, Stage::kRecordingRun, jobs_.NewRecordRound(call, DeadlineAfter(round)), now);
}

// Rule 3: the nodes of the quorum whose counters are below the fence raise them to it, if they
// still have this very grant. With any other quorum, or with a second try, two holders could get
// one fence.
Round& Acquirer::NewFinalise(const Round& grants) {
  Lease& lease = grants.lease();
  Round& round = rounds_.New(RequestKind::kFinalise, lease, DeadlineAfter(grants));
  round.counters = grants.counters;
  round.skipped = context_.all_nodes();
  for (const int node : grants.votes.nodes_with(Vote::kGranted)) {
    const auto counters = round.counters.begin() + node * lease.fences.size();
    if (!std::equal(lease.fences.begin(), lease.fences.end(), counters)) round.skipped.reset(node);
  }
  return round;
}

TimePoint Acquirer::DeadlineAfter(const Round& last) const {
  return std::min(last.deadline, leases_.LostAt(last.lease()));
}

void Acquirer::Advance(Acquisition& call, Stage stage, Round& round, TimePoint now) {
  rounds_.End(*call.round);
  SetStage(call, stage, &round);
  rounds_.Start(round, now);
}

void Acquirer::Win(Acquisition& call, TimePoint now) {
  Lease& lease = call.round->lease();
  // Rule 1: the validity is checked as the last step before success, because a grant may be late.
  if (now >= leases_.LostAt(lease)) {
    const char* const why = "its validity ran out while it was acquired";
    return FailAttempt(call, Next::Fail(Failure::Kind::kUndecided, why), now);
  }
  const AcquireOptions& options = *call.options;
  const LeaseId id = leases_.Open(lease);
  lease.queue.may_pause = options.gives_way;
  lease.queue.wanted_since = call.started;
  const bool keeps_lock = !options.firing || options.firing->overlap != Overlap::kAllow;
  if (options.auto_extend && keeps_lock) extensions_.StartAutoExtend(lease, options.max_hold, now);
  rounds_.End(*call.round);
  report_.Acquired(lease, call, now);
  permits_.AdmitReaders(call, now);
  if (options.firing) jobs_.OnAcquired(lease, options.max_hold, now);
  Finish(call, id);
}

// The new request replaces the old attempt on each node, and gets its grant if it is its turn. The
// release of the old attempt follows, for the nodes that do not execute the new request.
void Acquirer::Requeue(Acquisition& call, TimePoint now) {
  Round& old = *call.round;
  if (!throttle_.Admit(call, now)) return SetStage(call, Stage::kRequeuing, &old);
  rounds_.CastUnanswered(old, now);
  const Failure::Kind kind = KindOf(old.votes);
  if (!LacksAnswers(kind) || call.attempts == 1) KeepResult(call, old, Next::Fail(kind));
  // The timer would cut short an attempt that cannot queue.
  context_.ClearTimer(Timer::kAcquisition, call.number);
  StartAttempt(call, now);
  releases_.Undo(old, now);
}

void Acquirer::WakeWaiters(TimePoint now) {
  if (!queue_.IsListening()) return;
  pool_.ForEach([&](AcquisitionNumber number, Acquisition& call) {
    const bool waits = call.stage == Stage::kBetweenAttempts || call.stage == Stage::kQueued;
    if (!waits || call.throttle_state == ThrottleState::kPutOff || !queue_.MayQueue(call)) return;
    call.waiting.poll_at = now;
    context_.SetTimer(Timer::kAcquisition, number, now);
  });
}

void Acquirer::Undo(Acquisition& call, TimePoint now) {
  releases_.Undo(*call.round, now);
  throttle_.Dismiss(call);
  SetStage(call, Stage::kBetweenAttempts, nullptr);
}

// Rule 13: once for each node, because idle connections are found broken one after another.
bool Acquirer::EarnsRepeat(Acquisition& call, const Next& failure, TimePoint now) const {
  if (!LacksAnswers(failure.kind) || failure.final || now >= call.deadline) return false;
  const NodeSet broken = call.round->lease().on_nodes.unanswered & nodes_.reconnecting();
  if ((broken - call.repeated_for).none()) return false;
  call.repeated_for |= broken;
  return true;
}

// Replaces the attempt by one that starts at `at`. Only one of them counts towards max_attempts.
void Acquirer::Repeat(Acquisition& call, TimePoint at, TimePoint now) {
  Undo(call, now);
  --call.attempts;
  context_.SetTimer(Timer::kAcquisition, call.number, at);
}

void Acquirer::FailAttempt(Acquisition& call, const Next& failure, TimePoint now) {
  Round& round = *call.round;
  const bool waited = call.stage == Stage::kQueued && !LacksAnswers(failure.kind);
  // The subscriptions came while this attempt was under way, so WakeWaiters() has skipped it.
  const bool missed_queue = call.stage == Stage::kAsking && call.waiting.name >= 0 &&
                            queue_.IsListening() && queue_.MayQueue(call);
  // Q1: a caller that has had its turn for one of several names needs the pause, too.
  const bool polls = queue_.Polls(call, now) || call.waiting.last_name >= 0;
  round.lease().queue.polls = polls && failure.kind == Failure::Kind::kHeld;
  Undo(call, now);
  if (failure.kind == Failure::Kind::kNoQuorum) WaitForQuarantine(call, now);
  // If the end of the wait cut this attempt short, the result of the previous attempt says more.
  const bool cut_short = now >= call.deadline;
  if (!cut_short || waited || failure.final || call.attempts == 1) KeepResult(call, round, failure);
  if (cut_short || failure.final || !ScheduleRetry(call, now)) {
    return Refuse(call, call.failed_as, LastFailureOf(call, failure.final), now);
  }
  if (missed_queue) context_.SetTimer(Timer::kAcquisition, call.number, now);
  if (report_.observed()) report_.AttemptFailed(call.names, LastFailureOf(call));
}

absl::Status Acquirer::LastFailureOf(const Acquisition& call, bool is_forgotten) const {
  const std::vector<std::string>& nodes = context_.options.admission.nodes;
  if (call.summary == nullptr) return MakeFailure(Joined(call.names), FailureOf(call.votes, nodes));
  Failure failure = {
      .kind = call.failed_as, .summary = call.summary, .votes = WithReasons(call.votes, nodes)};
  if (is_forgotten) failure.refused_up_to = call.votes.refused_up_to;
  return MakeFailure(Joined(call.names), failure);
}

// J13: the call itself may have started the quarantine, which is longer than most waits.
void Acquirer::WaitForQuarantine(Acquisition& call, TimePoint now) const {
  const AcquireOptions& options = *call.options;
  if (!options.firing || !options.firing->waits_for_quarantine) return;
  // After a further loss, the nodes refuse the run anyway.
  if (options.firing->unknown == Unknown::kSkip && now > call.started + options.wait) return;
  for (const int node : context_.all_nodes()) {
    if (const auto left = nodes_.admission().VotesIn(node, now)) {
      call.deadline = std::max(call.deadline, now + *left + options.wait);
    }
  }
}

bool Acquirer::IsHopeless(const Acquisition& call, TimePoint now) const {
  if (call.votes.RefusesLimit()) return true;
  if (call.failed_as == Failure::Kind::kOther) return true;  // Permission denied.
  const AcquireOptions& options = *call.options;
  const NodeTable::Patience patience = {
      .for_fail_over = now < call.started + kFailOver,
      .for_certificate = options.wait < kWaitForever && !options.ends_at_refused_certificate};
  return (call.failed_as == Failure::Kind::kMisconfigured ||
          call.failed_as == Failure::Kind::kNoQuorum) &&
         call.votes.Blocks(nodes_.CountRefusing(patience));
}

// Returns false if there must be no further attempt.
bool Acquirer::ScheduleRetry(Acquisition& call, TimePoint now) {
  const AcquireOptions& options = *call.options;
  const bool enough = options.max_attempts > 0 && call.attempts >= options.max_attempts;
  if (options.wait.count() == 0 || enough || IsHopeless(call, now)) return false;
  const nanoseconds jitter = std::min(options.retry_jitter, options.retry_delay);
  const nanoseconds pause =
      options.retry_delay - jitter + context_.RandomTime(2 * jitter + nanoseconds(1));
  // If the wait would end during the pause, there is a last attempt shortly before the end, which
  // leaves some time for the answers.
  const TimePoint last_chance = call.deadline - kLastChance;
  if (now >= last_chance) return false;
  const TimePoint next = std::min(now + pause, last_chance);
  const bool may_queue = queue_.MayQueue(call);
  const bool contended =
      call.failed_as == Failure::Kind::kHeld || call.failed_as == Failure::Kind::kUndecided;
  if (contended && may_queue) nodes_.Subscribe(now);
  // A client subscribes after its first attempt, and then it will queue.
  permits_.BarReaders(call, may_queue && (call.attempts == 1 || queue_.IsListening()), next, now);
  const bool at_once = queue_.ChooseNameToWaitFor(call);
  context_.SetTimer(Timer::kAcquisition, call.number, at_once ? now : next);
  return true;
}

void Acquirer::Cancel(std::uint64_t call_id, TimePoint now) {
  const auto found = cancellable_.find(call_id);
  if (found != cancellable_.end()) Abort(*found->second, Cancellation("cancelled"), now);
}

void Acquirer::CancelAll(TimePoint now) {
  closed_ = true;
  pool_.ForEach([&](AcquisitionNumber, Acquisition& call) { Abort(call, Cancellation(), now); });
}

void Acquirer::Abort(Acquisition& call, const Failure& failure, TimePoint now) {
  context_.ClearTimer(Timer::kAcquisition, call.number);
  if (call.stage != Stage::kBetweenAttempts) Undo(call, now);
  Refuse(call, failure.kind, MakeFailure(Joined(call.names), failure), now);
}

void Acquirer::Refuse(Acquisition& call, Failure::Kind kind, absl::Status status, TimePoint now) {
  report_.Refused(call, kind, status, now);
  Finish(call, std::move(status));
}

void Acquirer::Finish(Acquisition& call, absl::StatusOr<LeaseId> result) {
  Assert(!call.round || !call.round->active(), "a finished call has no active round");
  AcquireDone done = std::move(call.done);
  jobs_.EndCheck(call);
  queue_.Leave(call);
  throttle_.Dismiss(call);
  if (call.call_id != 0) cancellable_.erase(call.call_id);
  pool_.GiveBack(call.number);
  ++context_.callbacks;
  done(engine_, std::move(result));
}

void Acquirer::Abandon(const absl::Status& status) {
  pool_.ForEach([&](AcquisitionNumber, Acquisition& call) {
    if (AcquireDone done = std::exchange(call.done, nullptr)) done(engine_, status);
  });
}

void Acquirer::CountWaiting(Stats& stats) const {
  stats.waiting = pool_.in_use();
  pool_.ForEach([&stats](AcquisitionNumber, const Acquisition& call) {
    if (!call.waiting.is_listed || call.waiting.position == 0) return;
    ++stats.queued;
    stats.queue_position = std::max<std::uint64_t>(stats.queue_position, call.waiting.position);
    stats.queue_length = std::max<std::uint64_t>(stats.queue_length, call.waiting.length);
  });
}

}  // namespace holdfast::core

#include "lock/core/engine/acquirer.h"

#include <algorithm>
#include <span>
#include <utility>

#include "base/assert.h"
#include "base/text.h"
#include "lock/core/failure.h"

namespace holdfast::core {
namespace {

// How often a call that waits for one of this client's own releases looks at its progress.
constexpr milliseconds kReleasePollInterval{5};

Failure CancelledFailure(const char* summary = kClosedByUser) {
  return {.kind = Failure::Kind::kCancelled, .summary = summary};
}

// Returns the counters that `node` has granted, one for each name.
std::span<const std::int64_t> GrantedCounters(const Round& round, int node) {
  const std::size_t name_count = round.lease().keys.size();
  return std::span(round.counters).subspan(node * name_count, name_count);
}

// Sets the fencing token to the largest counter of all names, among the nodes that granted the
// lock. Returns whether all these counters are the same (rule 3).
bool SetFencingToken(const Round& round) {
  std::int64_t& fence = round.lease().fence;
  bool agreed = true;
  for (const int node : round.votes.nodes_with(Vote::kGranted)) {
    for (const std::int64_t counter : GrantedCounters(round, node)) {
      agreed = agreed && (fence == 0 || fence == counter);
      fence = std::max(fence, counter);
    }
  }
  return agreed;
}

}  // namespace

// The state machine of a call, which begins in kBetweenAttempts. An attempt that fails or is
// cancelled leads back there. Once a quorum has granted the lock, the call passes through each
// stage from kFinalisingFence on that it needs, and then returns the lock. Most calls need none of
// them.
constexpr Acquirer::StageRules Acquirer::kStages[] = {
    // No attempt is under way. The call waits until the next one is due.
    {.stage = kBetweenAttempts,
     .on_timer = &Acquirer::StartCheckOrAttempt,
     .next = {kCheckingServer, kAskingWithoutQueue, kQueued, kGivingUp}},
    // The call has failed, and only waits until the release of its kept lock is confirmed.
    {.stage = kGivingUp, .on_timer = &Acquirer::FailAfterRelease, .next = {kGivingUp}},
    // Before an attempt with a long `keep_for`, the server must show that it can keep the lock.
    {.stage = kCheckingServer,
     .on_votes = &Acquirer::DecideServerCheck,
     .next = {kBetweenAttempts}},
    // The attempt does not queue, so each node grants or refuses the lock at once.
    {.stage = kAskingWithoutQueue,
     .on_votes = &Acquirer::DecideAttempt,
     .next = {kFinalisingFence, kSettingOwner, kRecordingRun, kKeeping, kBetweenAttempts}},
    // Nodes that refuse the attempt put it into their queues, and may grant the lock later. Each
    // poll replaces the attempt by a new one.
    {.stage = kQueued,
     .on_votes = &Acquirer::DecideQueuedAttempt,
     .on_timer = &Acquirer::PollOrTimeOut,
     .next = {kAskingWithoutQueue, kQueued, kRequeuing, kFinalisingFence, kSettingOwner,
              kRecordingRun, kKeeping, kBetweenAttempts}},
    // The call waits until QueueRequestLimiter lets it replace its attempt, and ignores all votes.
    {.stage = kRequeuing,
     .on_timer = &Acquirer::Requeue,
     .next = {kAskingWithoutQueue, kQueued, kRequeuing, kBetweenAttempts}},
    // The nodes have granted different counters, and must store the same fencing token.
    {.stage = kFinalisingFence,
     .on_votes = &Acquirer::DecideFenceRound,
     .next = {kSettingOwner, kRecordingRun, kKeeping, kBetweenAttempts}},
    // The call has its own owner, which a quorum must store.
    {.stage = kSettingOwner,
     .on_votes = &Acquirer::DecideOwnerRound,
     .next = {kRecordingRun, kKeeping, kBetweenAttempts}},
    // The lock is for a job, and a quorum must write the run record.
    {.stage = kRecordingRun,
     .on_votes = &Acquirer::DecideRunRecord,
     .next = {kKeeping, kBetweenAttempts}},
    // The call has `keep_for`, and repeats an extension until the nodes keep the lock that long.
    {.stage = kKeeping,
     .on_votes = &Acquirer::DecideKeepRound,
     .next = {kKeeping, kCheckingKeptLock, kBetweenAttempts}},
    // The kept lock must be able to survive a crash of its only server. If the call had to wait for
    // replicas, it then extends the lock once more.
    {.stage = kCheckingKeptLock,
     .on_votes = &Acquirer::DecideKeptLockCheck,
     .next = {kKeeping, kCheckingKeptLock, kBetweenAttempts}},
};

const Acquirer::StageRules& Acquirer::RulesOf(Stage stage) {
  const StageRules& rules = kStages[std::to_underlying(stage)];
  Assert(rules.stage == stage, "the rows are in the order of Stage");
  return rules;
}

Acquirer::Acquirer(Engine& engine, Context& context, EventReporter& report, NodeTable& nodes,
                   Rounds& rounds, Leases& leases, Extensions& extensions, Releases& releases,
                   RunRecords& run_records, Permits& permits, WaitQueue& queue)
    : engine_(engine),
      context_(context),
      event_reporter_(report),
      nodes_(nodes),
      rounds_(rounds),
      leases_(leases),
      extensions_(extensions),
      releases_(releases),
      run_records_(run_records),
      permits_(permits),
      queue_(queue) {}

void Acquirer::Acquire(std::uint64_t call_id, std::span<const std::string> names,
                       const AcquireOptions& options, AcquireDone done, TimePoint now,
                       LockPurpose purpose) {
  const AcquisitionNumber number = pool_.Take();
  Acquisition& call = pool_[number];
  call.number = number;
  static_cast<AcquireProgress&>(call) = {};
  call.purpose = purpose;
  call.call_id = call_id;
  call.done = std::move(done);
  call.names = names;
  call.options = &options;
  call.started_at = now;
  call.deadline = options.wait.count() > 0 ? now + options.wait : context_.Deadline(now);
  call.waiting = {.name_index = names.size() == 1 ? 0 : -1};
  call.retry = {};
  call.sharing_progress = {};
  call.run_check_progress.recorded_nonces.clear();
  call.run_check_progress.start = {};
  call.run_check_progress.awaits_result = false;
  call.keeping.unreleased.clear();
  call.survival = {};
  if (call_id != 0) cancellable_[call_id] = &call;
  if (is_closed_) {
    AbortCall(call, CancelledFailure(), now);
  } else {
    StartCheckOrAttempt(call, now);
  }
}

void Acquirer::SetStage(Acquisition& call, Stage stage, Round* round) {
  Assert(std::ranges::contains(RulesOf(call.stage).next, stage), "the table allows the transition");
  Assert((stage == kBetweenAttempts || stage == kGivingUp) == (round == nullptr),
         "a call has a round unless it is between attempts or gives up");
  call.stage = stage;
  call.round = round;
  if (round != nullptr) round->acquisition = &call;
}

void Acquirer::StartCheckOrAttempt(Acquisition& call, TimePoint now) {
  // An attempt must not be refused because of a lock that its client has given up (rule 16).
  if (releases_.IsReleaseDeferred(call.names) && now + kReleasePollInterval < call.deadline) {
    context_.SetTimer(Timer::kAcquisition, call.number, now + kReleasePollInterval);
    return;
  }
  call.survival.is_confirmed = false;
  if (call.survival.may_attempt || !survival_check_.IsDue(call)) {
    StartAttempt(call, now);
    return;
  }
  ++call.attempts;  // A check that fails stands for the attempt.
  Round& round = survival_check_.NewRoundBeforeAttempt(call, leases_.New(call.names, /*ttl=*/{}));
  SetStage(call, kCheckingServer, &round);
  rounds_.Start(round, now);
}

// Each attempt has a new nonce. The release of a failed attempt was sent when it failed, so each
// node executes that release before this request (rule 5).
void Acquirer::StartAttempt(Acquisition& call, TimePoint now) {
  const AcquireOptions& options = *call.options;
  const bool will_queue = queue_.NextAttemptQueues(call, now);
  if (!will_queue) {
    limiter_.StopCounting(call);
  } else if (!limiter_.TryStartRequest(call, now)) {
    return;  // QueueRequestLimiter has set the call's timer.
  }
  ++call.attempts;
  if (IsReported(call)) ++context_.counters.attempts;
  // If the attempt may be sent on a new connection, its nonce needs fresh random bytes. Processes
  // that were restored from one VM snapshot would all have the same buffered ones (rule 11).
  const bool has_keep_for = options.keep_for.count() > 0;
  const bool awaits_all_nodes = has_keep_for && nodes_.startup_gate().is_starting_up(now);
  if (!nodes_.startup_gate().is_open() || awaits_all_nodes || nodes_.reconnecting().any()) {
    context_.randomness.Discard();
  }
  // A call waits in the queue of one name at a time.
  const auto names = will_queue ? call.names.subspan(call.waiting.name_index, 1) : call.names;
  const RequestKind kind = will_queue ? RequestKind::kWait : RequestKind::kAcquire;
  Lease& lease = leases_.New(names, options.ttl, has_keep_for);
  lease.takeover.is_takeover_lock = call.purpose == LockPurpose::kTakeover;
  Round& round = rounds_.New(kind, lease, call.deadline);
  round.proposed_fence = context_.fences.ProposeForAttempt(now);
  SetStage(call, will_queue ? kQueued : kAskingWithoutQueue, &round);
  if (WantsSharedLock(options)) permits_.PrepareAttempt(call);
  if (will_queue) queue_.Enqueue(call, now);
  lease.queue.yields_to_queue = !will_queue && queue_.YieldsToQueue(call);
  if (WantsSharedLock(options)) lease.queue.ticket = queue_.TicketOf(call, now);
  if (options.firing) run_records_.StartRunCheck(call, now);
  if (awaits_all_nodes) Rounds::AwaitFirstConnects(round, call.started_at, call.deadline);
  rounds_.Start(round, now);
}

void Acquirer::RecordLockBusy(Round& round, int node, const answer::LockBusy& busy, TimePoint now) {
  NodeView& view = round.votes.ViewOf(node);
  view.ttl = busy.ttl;
  view.holder = busy.holder;
  view.counter = static_cast<std::uint64_t>(busy.counter);
  if (busy.is_kept && busy.ttl) {
    round.votes.with_kept_key.set(node);
    round.votes.kept_key_seen_at = nodes_.WallTime();
  }
  // If the caller wants several names, the reason is the name that is held.
  const KeySet& keys = round.lease().keys;
  view.reason = keys.size() > 1 && busy.name_index >= 0 ? keys.name(busy.name_index) : "";
  if (round.acquisition && round.acquisition->names.size() > keys.size()) {
    view.reason = keys.name(0);
  }
  const bool is_asking = round.acquisition && round.acquisition->stage == kAskingWithoutQueue;
  if (is_asking && rounds_.confirmations().MayHaveOvertakenRelease(*round.acquisition, node)) {
    round.lease().on_nodes.has_overtaken_release = true;
  }
  context_.fences.ObserveCounter(busy.counter);
  nodes_.OnVoted(node, round.sent_at());
  Permits::RecordSharedHolders(round, node, busy);
  queue_.RecordRefusal(round, node, busy, now);
  round.votes.Cast(node, Vote::kHeld);
}

void Acquirer::Decide(Round& round, TimePoint now) {
  Acquisition& call = *round.acquisition;
  const bool is_check = round.kind() == RequestKind::kCheckRun;
  Assert(&round == &*(is_check ? call.run_check_progress.round : call.round),
         "a call knows its active rounds");
  const auto on_votes = RulesOf(call.stage).on_votes;
  if (!is_check && on_votes == nullptr) return;
  const NextAction next =
      is_check ? run_records_.DecideRunCheck(call, now) : (this->*on_votes)(call, now);
  if (next.step == NextAction::Step::kRefuseJob) {
    AbortCall(call, run_records_.RefusalOf(round), now);
  } else {
    CarryOutStep(call, next, now);
  }
}

NextAction Acquirer::DecideServerCheck(Acquisition& call, TimePoint now) {
  return SurvivalCheck::DecideBeforeAttempt(call, now);
}

NextAction Acquirer::DecideAttempt(Acquisition& call, TimePoint now) {
  const Round& round = *call.round;
  // A node has refused the attempt while this client's own release of the name was still under way
  // there. A new attempt reaches the node after that release, so it can start at once (rule 16).
  if (round.lease().on_nodes.has_overtaken_release && now < call.deadline) {
    return {.step = NextAction::Step::kRepeat, .start_at = now};
  }
  const Verdict verdict = round.votes.verdict();
  if (verdict == Verdict::kUndecided) {
    queue_.LimitWaitForVerdict(call, now);
    return {};
  }
  if (verdict == Verdict::kLost) return NextAction::Fail(FailureKindOf(round.votes));
  if (!Permits::HasAgreedPermitSlot(round)) return permits_.DecideSlotMismatch(call, now);
  return {NextAction::Step::kProceed};
}

NextAction Acquirer::DecideQueuedAttempt(Acquisition& call, TimePoint now) {
  const int answered = context_.node_count() - call.round->votes.count(Vote::kPending);
  if (answered >= context_.quorum()) limiter_.StopCounting(call);
  return queue_.Decide(call, now);
}

// The fencing token is final only if every node that was asked has stored it (rule 3).
NextAction Acquirer::DecideFenceRound(Acquisition& call, TimePoint) {
  const Round& round = *call.round;
  const int confirmed = round.votes.count(Vote::kGranted);
  const int answered = context_.node_count() - round.votes.count(Vote::kPending);
  if (answered > confirmed) {
    ++context_.counters.finalise_failed;
    return NextAction::Fail(Failure::Kind::kUndecided, "its fence could not be made final");
  }
  const int asked = context_.node_count() - round.skipped.count();
  if (confirmed < asked) return {};
  ++context_.counters.finalised;
  return {NextAction::Step::kProceed};
}

NextAction Acquirer::DecideOwnerRound(Acquisition& call, TimePoint) {
  const Votes& votes = call.round->votes;
  if (votes.verdict() == Verdict::kUndecided) return {};
  if (votes.verdict() == Verdict::kWon) return {NextAction::Step::kProceed};
  return NextAction::FailChangeOfNewLock(votes, "too few servers stored its owner");
}

NextAction Acquirer::DecideRunRecord(Acquisition& call, TimePoint now) {
  const NodeSet unusable = nodes_.RefusingNodes({.replica_role = true, .bad_certificate = true});
  const NextAction next = RunRecords::DecideRunRecord(*call.round, unusable, nodes_.WallTime());
  const bool may_retry = next.step == NextAction::Step::kFail && !next.is_final;
  if (may_retry && run_records_.SwitchToRecovery(call, now)) {
    return {.step = NextAction::Step::kRepeat, .start_at = now};
  }
  return next;
}

NextAction Acquirer::DecideKeepRound(Acquisition& call, TimePoint now) {
  return kept_locks_.Decide(call, now);
}

NextAction Acquirer::DecideKeptLockCheck(Acquisition& call, TimePoint now) {
  return survival_check_.Decide(call, now);
}

void Acquirer::OnTimer(AcquisitionNumber number, TimePoint now) {
  Acquisition& call = pool_[number];
  const auto on_timer = RulesOf(call.stage).on_timer;
  Assert(on_timer != nullptr, "only a waiting call has a timer");
  if (on_timer != nullptr) (this->*on_timer)(call, now);
}

void Acquirer::PollOrTimeOut(Acquisition& call, TimePoint now) {
  CarryOutStep(call, queue_.OnTimer(call, now), now);
}

void Acquirer::CarryOutStep(Acquisition& call, const NextAction& next, TimePoint now) {
  switch (next.step) {
    case NextAction::Step::kWait:
    case NextAction::Step::kRefuseJob:  // Handled in Decide(), which has the nodes' refusals.
      break;
    case NextAction::Step::kProceed:
      ProceedAfterStage(call, now);
      break;
    case NextAction::Step::kRequeue:
      Requeue(call, now);
      break;
    case NextAction::Step::kRequestAllNames:
      UndoAttempt(call, now);
      StartAttempt(call, now);
      break;
    case NextAction::Step::kRepeat:
      RepeatAttempt(call, next.start_at, now);
      break;
    case NextAction::Step::kKeepAgain:
      StartStage(call, kKeeping, kept_locks_.NewFurtherRound(call, now), now);
      break;
    case NextAction::Step::kCheckAgain:
      StartStage(call, kCheckingKeptLock, survival_check_.NewFurtherRound(call, now), now);
      break;
    case NextAction::Step::kFail:
      if (retries_.AllowExtraAttempt(call, next, now)) {
        RepeatAttempt(call, now, now);
      } else {
        FailAttempt(call, next, now);
      }
      break;
  }
}

void Acquirer::ProceedAfterStage(Acquisition& call, TimePoint now) {
  Round& round = *call.round;
  if (call.stage == kAskingWithoutQueue || call.stage == kQueued) {
    permits_.KeepAgreedPermitSlot(round, now);
    if (context_.options.fencing) {
      const bool counters_agree = SetFencingToken(round);
      if (!counters_agree) {
        StartStage(call, kFinalisingFence, NewFenceRound(round), now);
        return;
      }
      ++context_.counters.final_in_one_round_trip;
    }
  }
  StartRemainingStage(call, now);
}

void Acquirer::StartRemainingStage(Acquisition& call, TimePoint now) {
  const AcquireOptions& options = *call.options;
  const Round& last = *call.round;
  Lease& lease = last.lease();
  if (call.stage < kSettingOwner && !options.owner.empty()) {
    // The grant names the client's owner, because a handover knows no other.
    lease.owner = options.owner;
    Round& round = rounds_.New(RequestKind::kSetOwner, lease, NextRoundDeadline(last));
    StartStage(call, kSettingOwner, round, now);
  } else if (call.stage < kRecordingRun && options.firing) {
    Round& record = run_records_.NewRunRecordRound(call, NextRoundDeadline(last));
    StartStage(call, kRecordingRun, record, now);
  } else if (call.stage < kKeeping && options.keep_for.count() > 0) {
    Round& round = kept_locks_.NewFirstRound(call, NextRoundDeadline(last), now);
    StartStage(call, kKeeping, round, now);
  } else if (survival_check_.IsDue(call)) {
    StartStage(call, kCheckingKeptLock, survival_check_.NewFirstRound(call, now), now);
  } else {
    CompleteWithLock(call, now);
  }
}

// Asks the granting nodes whose counters are below the fencing token to raise them. A node does so
// only if it still has this very grant. No other node is asked, and the round is never repeated,
// because either could give two holders the same token (rule 3).
Round& Acquirer::NewFenceRound(const Round& grants) {
  Lease& lease = grants.lease();
  Round& round = rounds_.New(RequestKind::kFinalise, lease, NextRoundDeadline(grants));
  round.counters = grants.counters;
  round.skipped = context_.all_nodes();
  for (const int node : grants.votes.nodes_with(Vote::kGranted)) {
    if (std::ranges::min(GrantedCounters(grants, node)) < lease.fence) round.skipped.reset(node);
  }
  return round;
}

TimePoint Acquirer::NextRoundDeadline(const Round& last) const {
  return std::min(last.deadline, leases_.LossReportTime(last.lease()));
}

void Acquirer::StartStage(Acquisition& call, Stage stage, Round& round, TimePoint now) {
  rounds_.End(*call.round);
  SetStage(call, stage, &round);
  rounds_.Start(round, now);
}

void Acquirer::CompleteWithLock(Acquisition& call, TimePoint now) {
  Lease& lease = call.round->lease();
  // Grants may arrive late, so the validity is checked as the last step before success (rule 1).
  if (now >= leases_.LossReportTime(lease)) {
    const char* const why = "its validity ran out while it was acquired";
    FailAttempt(call, NextAction::Fail(Failure::Kind::kUndecided, why), now);
    return;
  }
  const AcquireOptions& options = *call.options;
  const LeaseId id = leases_.MarkAcquired(lease);
  lease.queue.may_pause_queue = options.gives_way;
  lease.queue.wanted_since = call.started_at;
  const bool keeps_lock = !options.firing || options.firing->overlap != Overlap::kAllow;
  if (options.auto_extend && keeps_lock) extensions_.StartAutoExtend(lease, options.max_hold, now);
  rounds_.End(*call.round);
  event_reporter_.OnAcquired(lease, call, now);
  if (options.keep_for.count() > 0) kept_locks_.OnAcquired(call, lease, now);
  permits_.UnblockReaders(call, now);
  if (options.firing) run_records_.OnAcquired(lease, options.max_hold, now);
  FinishCall(call, id);
}

// On each node, the new request replaces the queue entry of the old attempt, and gets the lock if
// it is the call's turn. The old attempt is released afterwards all the same, in case a node does
// not execute the new request.
void Acquirer::Requeue(Acquisition& call, TimePoint now) {
  Round& old = *call.round;
  if (!limiter_.TryStartRequest(call, now)) {
    SetStage(call, kRequeuing, &old);
    return;
  }
  rounds_.CastMissingVotes(old, now);
  const Failure::Kind kind = FailureKindOf(old.votes);
  if (!LacksAnswers(kind) || call.attempts == 1) {
    Retries::SaveFailure(call, old, NextAction::Fail(kind));
  }
  // If the new attempt cannot queue, it sets no timer, and the old timer would cut it short.
  context_.ClearTimer(Timer::kAcquisition, call.number);
  StartAttempt(call, now);
  releases_.UndoAttempt(old, now);
}

void Acquirer::WakeWaiters(TimePoint now) {
  if (!queue_.IsListening()) return;
  pool_.ForEach([&](AcquisitionNumber number, Acquisition& call) {
    const bool is_waiting = !call.round || call.stage == kQueued;
    if (!is_waiting || call.queue_request_state == QueueRequestState::kDeferred) return;
    if (!queue_.MayQueue(call)) return;
    call.waiting.poll_at = now;
    context_.SetTimer(Timer::kAcquisition, number, now);
  });
}

void Acquirer::UndoAttempt(Acquisition& call, TimePoint now) {
  if (call.stage >= kKeeping) KeptLocks::OnAttemptUndone(call);
  releases_.UndoAttempt(*call.round, now);
  limiter_.StopCounting(call);
  SetStage(call, kBetweenAttempts, nullptr);
}

void Acquirer::RepeatAttempt(Acquisition& call, TimePoint start_at, TimePoint now) {
  UndoAttempt(call, now);
  --call.attempts;
  context_.SetTimer(Timer::kAcquisition, call.number, start_at);
}

void Acquirer::FailAttempt(Acquisition& call, const NextAction& failure, TimePoint now) {
  Round& round = *call.round;
  const bool has_waited_in_queue = call.stage == kQueued && !LacksAnswers(failure.kind);
  const bool was_keeping = call.stage >= kKeeping;
  // If the client's Pub/Sub subscriptions became ready during this attempt, the call can queue at
  // once. WakeWaiters() has skipped it, because its attempt was under way.
  const bool can_queue_now = call.stage == kAskingWithoutQueue && call.waiting.name_index >= 0 &&
                             queue_.IsListening() && queue_.MayQueue(call);
  // A call that polls asks the nodes to pause their queues, which leaves the lock free for a
  // moment. So does a call for several locks that has reached the front of one queue: in a pause,
  // all the locks that it needs can be free at the same time (Q1).
  const bool needs_pause = queue_.IsPolling(call, now) || call.waiting.last_granted_name_index >= 0;
  const bool has_only_tried = round.lease().queue.yields_to_queue && call.attempts == 1;
  round.lease().queue.is_caller_polling = needs_pause && failure.kind == Failure::Kind::kHeld;
  UndoAttempt(call, now);
  if (failure.kind == Failure::Kind::kNoQuorum) {
    retries_.ExtendWaitForQuarantine(call, now);
    retries_.ExtendWaitForRestartOrFailover(call, now);
  }

  // If the end of the wait cut this attempt short, the previous attempt has the more useful error.
  const bool is_time_over = now >= call.deadline;
  const bool is_informative =
      !is_time_over || has_waited_in_queue || was_keeping || failure.is_final;
  if (is_informative || call.attempts == 1) Retries::SaveFailure(call, round, failure);

  const bool may_retry = !is_time_over && !failure.is_final;
  if (!may_retry || !retries_.ScheduleRetry(call, has_only_tried, now)) {
    if (now < call.survival.awaits_release_until) {
      FailAfterRelease(call, now);
    } else {
      FailCall(call, retries_.LastFailureOf(call, failure.is_final), now);
    }
    return;
  }
  if (can_queue_now) context_.SetTimer(Timer::kAcquisition, call.number, now);
  if (event_reporter_.reports_attempts()) {
    event_reporter_.OnAttemptFailed(call,
                                    MakeFailure(Joined(call.names), retries_.LastFailureOf(call)));
  }
}

void Acquirer::Cancel(std::uint64_t call_id, TimePoint now) {
  const auto found = cancellable_.find(call_id);
  if (found != cancellable_.end()) AbortCall(*found->second, CancelledFailure("cancelled"), now);
}

void Acquirer::CancelAll(TimePoint now) {
  is_closed_ = true;
  pool_.ForEach(
      [&](AcquisitionNumber, Acquisition& call) { AbortCall(call, CancelledFailure(), now); });
}

void Acquirer::AbortCall(Acquisition& call, const Failure& failure, TimePoint now) {
  context_.ClearTimer(Timer::kAcquisition, call.number);
  if (call.round) UndoAttempt(call, now);
  FailCall(call, failure, now);
}

// Without this wait, each such error would say that the lock may stay taken (K8).
void Acquirer::FailAfterRelease(Acquisition& call, TimePoint now) {
  SetStage(call, kGivingUp, nullptr);
  if (now < call.survival.awaits_release_until && kept_locks_.MayStayTaken(call)) {
    context_.SetTimer(Timer::kAcquisition, call.number, now + kReleasePollInterval);
  } else {
    FailCall(call, retries_.LastFailureOf(call), now);
  }
}

void Acquirer::FailCall(Acquisition& call, Failure failure, TimePoint now) {
  failure.may_stay_taken = kept_locks_.MayStayTaken(call);
  if (failure.kind == Failure::Kind::kHeld && call.run_check_progress.awaits_result) {
    failure.outcome = kOutcomeUnfinished;
  }
  absl::Status status = MakeFailure(Joined(call.names), failure);
  event_reporter_.OnAcquireFailed(call, failure.kind, status, now);
  FinishCall(call, std::move(status));
}

void Acquirer::FinishCall(Acquisition& call, absl::StatusOr<LeaseId> result) {
  Assert(!call.round || !call.round->is_active(), "a finished call has no active round");
  AcquireDone done = std::move(call.done);
  run_records_.EndRunCheck(call);
  queue_.RemoveWaiter(call);
  limiter_.StopCounting(call);
  if (call.call_id != 0) cancellable_.erase(call.call_id);
  pool_.GiveBack(call.number);
  ++context_.completed_operations;
  done(engine_, std::move(result));
}

void Acquirer::Abandon(const absl::Status& status) {
  pool_.ForEach([&](AcquisitionNumber, Acquisition& call) {
    AcquireDone done = std::exchange(call.done, nullptr);
    if (done) done(engine_, status);
  });
}

void Acquirer::FillWaiterStats(Stats& stats) const {
  stats.waiting = pool_.in_use();
  pool_.ForEach([&stats](AcquisitionNumber, const Acquisition& call) {
    if (!call.waiting.is_listed_as_waiter || call.waiting.position == 0) return;
    ++stats.queued;
    stats.queue_position = std::max<std::uint64_t>(stats.queue_position, call.waiting.position);
    stats.queue_length = std::max<std::uint64_t>(stats.queue_length, call.waiting.queue_length);
  });
}

}  // namespace holdfast::core

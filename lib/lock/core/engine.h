// The lock protocol of one client (docs/protocol.md), without any I/O.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_H_
#define HOLDFAST_LOCK_CORE_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "absl/status/status.h"
#include "base/environment.h"
#include "base/pool.h"
#include "base/time.h"
#include "base/timer_heap.h"
#include "holdfast/errors.h"
#include "holdfast/observer.h"
#include "holdfast/stats.h"
#include "lock/core/failure.h"
#include "lock/core/histogram.h"
#include "lock/core/nodes/admission.h"
#include "lock/core/nodes/backlog.h"
#include "lock/core/nodes/gate.h"
#include "lock/core/nodes/handshake.h"
#include "lock/core/nodes/transport.h"
#include "lock/core/outbox.h"
#include "lock/core/queue_state.h"
#include "lock/core/records.h"
#include "lock/core/report.h"
#include "redis/core/pipeline.h"
#include "redis/core/reply.h"
#include "redis/core/script_call.h"

namespace holdfast::core {

// All locks of one client, or of one of its groups. The engine is told what happened and when
// (`now`), and calls back with results. Its questions to the nodes are sent by Ask(). next_timer()
// returns when OnTimer() must be called.
//
// Callbacks run inside calls of the engine, and must not call the engine. Only an AcquireDone may
// observe, release or forget its lease. Arguments must be checked before (limits.h). Not
// thread-safe: all calls must be made on one strand.
class Engine {
 public:
  Engine(EngineOptions options, Transport& transport, Randomness& randomness, WallClock& wall_clock,
         TimePoint now);

  // Events of the nodes. At the start each node is connecting. OnNodeDown also reports a failed try
  // to connect. It comes before the calls of OnNodeNoReply for the commands of the lost connection.
  // `missing` is what a node still lacks during its first try to connect. It becomes the reason of
  // the node's votes.
  void OnNodeConnecting(int node, NodeProblem missing) {
    nodes_[node].problem = std::move(missing);
  }
  void OnNodeReady(int node, const Greeting& greeting, TimePoint now);
  void OnNodeDown(int node, NodeProblem problem, TimePoint now);
  void OnNodeReply(int node, Tag tag, ReplyView reply, TimePoint now);
  void OnNodeNoReply(int node, Tag tag, TimePoint now);

  // Prefetches the records for two further answers of a joined call.
  void ExpectReplies(Tag soon, Tag later) const;

  // The subscription of Transport::Listen() begins or ends on a node, or brings a message.
  void OnListening(int node, bool listening, TimePoint now);
  void OnNotice(int node, std::string_view text, TimePoint now);

  // Whether `tag` is that of an extension.
  bool IsExtension(Tag tag) const {
    return tag < kGuardTag && rounds_[RoundOf(tag)].kind == Round::Kind::kExtend;
  }

  // Whether there are questions to send. Ask() should follow soon, but the questions of other calls
  // before it can be sent together with these (docs/protocol.md, Joined calls).
  bool has_questions() const { return !outbox_.empty() || !unjudged_.empty(); }
  void Ask(TimePoint now);

  // See Backlogs::DecidingNode().
  std::optional<int> DecidingNode() const {
    return backlogs_.DecidingNode(admission_.voters(), quorum());
  }

  TimePoint next_timer() { return timers_.next(); }
  // A cheap lower bound of next_timer(), for callers that may wake up too early.
  TimePoint wake_by() const { return timers_.none_before(); }
  void OnTimer(TimePoint now);

  // Cancel() finds an acquisition by its `call_id`. An acquisition with id 0 cannot be
  // cancelled. `names` and `options` must stay valid until `done` is called or destroyed.
  void Acquire(std::uint64_t call_id, std::span<const std::string> names,
               const AcquireOptions& options, AcquireDone done, TimePoint now);
  void Cancel(std::uint64_t call_id, TimePoint now);
  LeaseId Attach(std::span<const std::string> names, std::string_view token, TimePoint now);
  void Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now);
  // Turns an exclusive lease into a reader. The lease must not be that of a job, and an attached
  // lease must have been extended before.
  void Downgrade(LeaseId id, StatusDone done, TimePoint now);
  // Sets the number of permits that the nodes remember for `name`.
  void Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now);
  // Closes the lease and releases its keys, in the background if `done` is null.
  void Release(LeaseId id, StatusDone done, TimePoint now);
  // These are called before Release(), for the lease of a job. If the job did not start, another
  // client may run it. Otherwise the nodes note how it ended.
  void TakeBackInstant(LeaseId id);
  void SetHowEnded(LeaseId id, std::string how);
  // Closes the lease and leaves its keys to expire.
  void Forget(LeaseId id, TimePoint now);

  // The nonce. To attach a reader or a permit, append TokenSuffix().
  std::string_view token(LeaseId id) const { return leases_[id.slot].token(); }
  const Share& share(LeaseId id) const { return leases_[id.slot].share; }
  // The fences, one for each name.
  std::span<const std::int64_t> fences(LeaseId id) const { return leases_[id.slot].fences; }
  // Reports the present validity to `observer`, and each change until the lease is closed.
  void Observe(LeaseId id, LeaseObserver* observer);

  void Inspect(const std::string& name, InspectDone done, TimePoint now);
  // Makes each node take, extend and release a lock that nobody else uses, whatever the other nodes
  // answer. Returns a vote for each node: kGranted, or the node's first failure.
  void Probe(VotesDone done, TimePoint now);
  // The state of the cluster's witnesses, if this engine has them (AdmissionOptions). It changes
  // only inside calls of this class.
  const WitnessState& witnesses() const { return admission_.witnesses(); }
  // Sets the state of the witnesses, if another engine has them. Must be called when witnesses() of
  // that engine has changed.
  void SetWitnesses(const WitnessState& witnesses, TimePoint now);

  using StatusesDone = absl::AnyInvocable<void(std::vector<NodeStatus>)>;
  // Calls back when the first try to connect to each node has ended, or has taken too long
  // (gate.h).
  void WhenSettled(StatusesDone done, TimePoint now);
  // Makes all connected nodes take this client's configuration, and calls back when they have done
  // so or failed. If there are several engines, the one with the witnesses must come first, because
  // the others wait until the witnesses agree. A configuration with other seats or groups is not
  // replaced.
  void Reconfigure(StatusesDone done, TimePoint now);

  Stats GetStats() const;
  void AddTo(StatsSum& sum) const;  // The same, for several engines.

  // Cancels all acquisitions, also later ones.
  void CancelAcquisitions(TimePoint now);
  // The same, and starts the operations that wait for the first connections. All other operations
  // end with their answers, or with their connections.
  void CancelAll(TimePoint now);
  // Whether a caller has a lock, even a lost one, or waits for an answer.
  bool in_use() const;
  // Ends all operations. Must be called after the last connection was closed, if OnTimer() will not
  // be called any more.
  void Stop(TimePoint now);
  // Called after an exception inside a call, when the state of the engine is undefined. Tells all
  // holders that their locks are lost, and all callers that the client was closed. The engine must
  // not be called again.
  void Abandon();
  // The number of acquisitions, extensions and releases that have ended.
  std::uint64_t callbacks() const { return callbacks_; }
  // Tells whether released locks may still stand on nodes that were ever connected. Releases that
  // took too long do not count.
  enum class Leftover {
    kNothing,
    kKeys,   // On so few nodes that other clients can take the lock.
    kLocks,  // Other clients may be unable to take the lock.
  };
  Leftover leftover() const;

  int node_count() const { return nodes(); }
  // Both are 0 if no operation is under way.
  std::size_t leases_in_use() const { return leases_.in_use(); }
  std::size_t rounds_in_use() const { return rounds_.in_use(); }

 private:
  struct Node {
    std::int64_t clock_offset_ms = 0;
    std::optional<std::int64_t> fine_offset_us;  // For tickets. See ReadQueueTime().
    std::string queue_pass;  // The pass under which it has our places in queues.
    TimePoint guard_asked;
    // The last standing that was reported to the observer.
    Admission::Standing told = Admission::Standing::kUnknown;
    NodeProblem problem{Vote::kDown,
                        "still connecting: no connection, or no answer to the handshake"};
  };
  // The id of a timer is slot * kTimerKinds + kind.
  enum class TimerKind : std::uint32_t {
    kGate,
    kAdmission,
    kRound,
    kLease,
    kKeeper,
    kPresence,
    kAcquisition
  };
  static constexpr std::uint32_t kTimerKinds = 7;

  // Questions about a node's guard have tags above those of rounds.
  static constexpr Tag kGuardTag = 0x8000'0000;

  // How long before the end of a wait its last attempt starts.
  static constexpr milliseconds kLastChance{20};

  static constexpr char kClosed[] = "the client was closed";

  // How long a release waits for nodes whose connections broke.
  static constexpr milliseconds kReturnTime{1'000};

  int nodes() const { return node_count_; }
  int quorum() const { return options_.admission.quorum; }
  bool has_seats() const { return !options_.admission.tags.empty(); }
  milliseconds max_ttl() const { return options_.admission.max_ttl; }
  const std::string& name_of(int node) const { return options_.admission.nodes[node]; }
  std::uint64_t Random64();
  template <class Number>
  static std::uint32_t TimerOf(TimerKind kind, Number slot) {
    return static_cast<std::uint32_t>(slot) * kTimerKinds + static_cast<std::uint32_t>(kind);
  }
  template <class Number>
  void SetTimer(TimerKind kind, Number slot, TimePoint when) {
    timers_.Set(TimerOf(kind, slot), when);
  }
  template <class Number>
  void ClearTimer(TimerKind kind, Number slot) {
    timers_.Clear(TimerOf(kind, slot));
  }

  // engine.cc: the gate
  void SettleNode(int node, TimePoint now);
  void TendGate(TimePoint now);
  void OpenGate();
  void LaunchGated(TimePoint now);
  void SettleAll(TimePoint now);

  // engine_admission.cc: the questions about guards
  void AskGuards(TimePoint now);
  void AskGuard(int node, Admission::Question question, bool with_text, TimePoint now);
  void OnGuardReply(int node, Tag tag, ReplyView reply, TimePoint now);
  void ReadNodeTime(int node, ReplyView reply);
  void AfterAdmission(int node, TimePoint now);
  void SettleConnected(TimePoint now);
  void Install(TimePoint now);
  void FinishReconfigure(TimePoint now);
  void Announce(int node, TimePoint now);
  NodeSet MayBeAsked(const Round& round, TimePoint now) const;
  NodeProblem ProblemOfNode(int node, TimePoint now) const;
  std::vector<NodeStatus> Statuses(TimePoint now) const;

  // engine_rounds.cc: rounds of all kinds
  LeaseNo NewLease(std::span<const std::string> names, milliseconds ttl);
  RoundNo NewRound(Round::Kind kind, LeaseNo lease, TimePoint deadline);
  void Begin(RoundNo r, TimePoint now);
  void AwaitGate(RoundNo r);
  void Launch(RoundNo r, TimePoint now);
  void AddQuestion(RoundNo r, NodeSet nodes, bool with_text, TimePoint now);
  void Note(const Round& round, NodeSet asked);
  void CastUnasked(Round& round, NodeSet nodes, TimePoint now);
  void CastUnanswered(Round& round, TimePoint now);
  void OnRoundTimer(RoundNo r, TimePoint now);
  void AskOwed(RoundNo r, TimePoint now);
  bool AwaitsReturn(const Round& round, int node) const;
  void AwaitReturn(RoundNo r, TimePoint now);
  void JudgeLater(RoundNo r);
  void JudgeListed(TimePoint now);
  void Judge(RoundNo r, TimePoint now);
  TimePoint NextReleaseTry(const Round& round, TimePoint now) const;
  void EndRound(RoundNo r);
  void Decide(RoundNo r, TimePoint now);
  void Unpin(RoundNo r, TimePoint now);
  void FreeIfUnused(LeaseNo lease);

  bool Tell(int node, TimePoint now);
  void OnNotSent(NodeSet nodes, TimePoint now);
  void CastNotSent(Round& round, int node, TimePoint now);

  // engine_replies.cc: the answers of nodes
  void ReadReply(RoundNo r, int node, ReplyView reply, TimePoint now);
  void ReadError(RoundNo r, int node, std::string_view error, TimePoint now);
  void ReadAcquireReply(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadGrant(Round& round, int node, ReplyView reply);
  bool ReadCounters(Round& round, int node, ReplyView reply);
  void Confirm(Round& round, int node);
  void CountGrant(Round& round, int node, const Grant& grant);
  void ReadBusy(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadFinaliseReply(Round& round, int node, ReplyView reply);
  void ReadFireReply(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadLate(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadExtendReply(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadReleaseReply(Round& round, int node, ReplyView reply);
  void Settle(Round& round, int node);
  void ReadInspectReply(Round& round, int node, ReplyView reply);
  void ReadShut(Round& round, int node, TimePoint now);
  void See(std::int64_t counter);
  bool StillWanted(const Round& round, int node, TimePoint now) const;

  // engine_acquire.cc: acquisitions and their attempts
  void StartAttempt(AcquisitionNo a, TimePoint now);
  std::int64_t NextHint(TimePoint now);
  void JudgeAcquire(RoundNo r, TimePoint now);
  void HaveGrants(RoundNo r, TimePoint now);
  bool SetFences(const Round& round);
  void StartFinalise(RoundNo r, TimePoint now);
  void JudgeFinalise(RoundNo r, TimePoint now);
  void HaveFence(RoundNo r, TimePoint now);
  void Win(RoundNo r, TimePoint now);
  void FailAttempt(RoundNo r, Failure::Kind kind, const char* summary, TimePoint now);
  void KeepResult(RoundNo r, Failure::Kind kind, const char* summary);
  void Undo(RoundNo r, TimePoint now);
  void UndoLease(RoundNo r, TimePoint now);
  bool Retries(AcquisitionNo a, TimePoint now);
  bool IsFinal(const Acquisition& acquisition, TimePoint now) const;
  absl::Status LastFailureOf(const Acquisition& acquisition) const;
  void Refuse(AcquisitionNo a, Failure::Kind kind, absl::Status status);
  void Finish(AcquisitionNo a, absl::StatusOr<LeaseId> result);
  void CancelAcquisition(AcquisitionNo a, const char* summary, TimePoint now);

  // engine_queue.cc: waiting in the queues of locks
  bool MayQueue(const Acquisition& acquisition) const;
  bool IsListening() const { return queue_.listening.count() >= quorum(); }
  std::int64_t NodeMicros(TimePoint time) const;
  void ReadQueueTime(const Round& round, int node, std::int64_t node_us, TimePoint now);
  void Enqueue(AcquisitionNo a, RoundNo r, TimePoint now);
  void PlanHandOver(Round& release, TimePoint now);
  void HandOver(RoundNo r, int node, TimePoint now);
  void DropPlaces(LeaseNo lease, TimePoint now);
  void EndWait(AcquisitionNo a);
  bool ChooseQueue(AcquisitionNo a);
  void NoteEarlyReleases(int node);
  void TakeAll(AcquisitionNo a, TimePoint now);
  bool IsFirstHere(AcquisitionNo a) const;
  void JudgeWait(RoundNo r, TimePoint now);
  nanoseconds SplitPause(const Round& round, int splits) const;
  void AwaitRest(RoundNo r, TimePoint now);
  void AwaitTurn(RoundNo r, TimePoint now);
  void PlanLook(const Round& round, TimePoint now);
  void OnWaitTimer(AcquisitionNo a, TimePoint now);
  void Renew(AcquisitionNo a, TimePoint now);

  // engine_notices.cc: subscriptions and notices
  void StartListening();
  void KeepPresence(TimePoint now);
  void ShowPresence(TimePoint now);
  void LoseQueue(int node);
  void OnStrayNotice(int node, std::string_view nonce, std::string_view word, std::string_view key,
                     TimePoint now);

  // engine_share.cc: readers and permits
  void WishShare(AcquisitionNo a, RoundNo r);
  void ReadSlot(Round& round, int node, ReplyView reply, TimePoint now);
  void ReadLimit(Round& round, int node, ReplyView reply);
  bool HasSlot(const Round& round) const;
  void KeepAgreedSlot(RoundNo r, TimePoint now);
  void Align(LeaseNo lease, NodeSet astray, TimePoint now);
  void JudgeDisagreement(RoundNo r, TimePoint now);
  void AwaitPinnedSlot(RoundNo r, TimePoint now);
  void KeepReadersOut(AcquisitionNo a, TimePoint next_attempt, TimePoint now);
  void Want(AcquisitionNo a, milliseconds time, TimePoint now);
  bool Parks(AcquisitionNo a, TimePoint now);
  void Unpark(AcquisitionNo a);
  void WakeParked(const std::string& name);
  void ReadResizeReply(Round& round, int node, ReplyView reply, TimePoint now);
  void JudgeResize(RoundNo r, TimePoint now);

  // engine_firing.cc: jobs that run once for each planned time
  void AskFired(AcquisitionNo a, LeaseNo lease, TimePoint now);
  void JudgeFired(RoundNo r, TimePoint now);
  void EndFired(AcquisitionNo a, TimePoint now);
  void StartFire(RoundNo won, TimePoint now);
  void JudgeFire(RoundNo r, TimePoint now);
  void RefuseJob(AcquisitionNo a, const Round& round, TimePoint now);
  void LetOthersRun(LeaseNo lease, const AcquireOptions& options, TimePoint now);
  void StartEnded(LeaseNo lease, TimePoint now);

  // engine_lease.cc: the extension, loss and release of leases
  LeaseNo LeaseOfToken(std::span<const std::string> names, std::string_view token, TimePoint now);
  bool IsOpen(LeaseId id) const;
  RoundNo NewExtension(LeaseNo lease, milliseconds ttl, TimePoint now);
  void Refresh(LeaseNo lease, TimePoint now);
  void Hold(LeaseNo lease);
  void Lose(LeaseNo lease, const char* why);
  void End(LeaseNo lease);
  absl::Status LostStatus(const LeaseSlot& lease, const Round* round = nullptr) const;
  static absl::Status ClosedStatus();
  void JudgeExtend(RoundNo r, TimePoint now);
  void ExtendAgain(RoundNo r, TimePoint now);
  void EndExtensions(LeaseNo lease, TimePoint now);
  bool IsExtensionOf(RoundNo r, LeaseNo lease) const;
  void EndExtension(RoundNo r, TimePoint now);
  void StartRelease(LeaseNo lease, StatusDone done, TimePoint now);
  void JudgeRelease(RoundNo r, TimePoint now);
  void JudgeInspect(RoundNo r, TimePoint now);
  void Complete(RoundNo r, absl::Status status, TimePoint now);

  // engine_probe.cc: tests of nodes
  void StartProbeRound(RunningProbe probe, Round::Kind kind, LeaseNo lease, NodeSet spared,
                       TimePoint now);
  void JudgeProbe(RoundNo r, TimePoint now);
  void GoOnProbing(RunningProbe probe, const Round& last, TimePoint now);
  void NoteProbe(const Round& round, std::vector<NodeVote>& votes) const;

  // engine_keeper.cc: automatic extension
  void Keep(LeaseNo lease, TimePoint now);
  void KeepSince(LeaseNo lease, TimePoint confirmed);
  void ScheduleKeeper(LeaseNo lease, TimePoint when);
  void AfterExtension(const Round& round, const absl::Status& status, TimePoint now);

  absl::Status FailureOf(const Round& round) const;
  absl::Status Failed(const LeaseSlot& lease, Failure::Kind kind, std::string summary,
                      const Round* round = nullptr) const;

  const EngineOptions options_;
  Transport& transport_;
  Randomness& randomness_;
  WallClock& wall_clock_;
  Admission admission_;
  Gate gate_;
  std::vector<Node> nodes_;
  const int node_count_;
  Backlogs backlogs_;
  NodeSet ready_;     // Nodes that are connected.
  NodeSet met_;       // Nodes that were ever connected.
  NodeSet one_slot_;  // Nodes that want all keys in one slot (one_slot.h).
  Pool<LeaseSlot, LeaseNo> leases_;
  Pool<Round, RoundNo> rounds_;
  Pool<Acquisition, AcquisitionNo> acquisitions_;
  absl::flat_hash_map<std::uint64_t, AcquisitionNo> calls_;
  QueueState queue_;
  bool has_asked_ = false;  // For a lock.
  Outbox outbox_;
  TimerHeap timers_;
  std::vector<RoundNo> gated_;
  bool gate_moved_ = false;
  std::vector<RoundNo> unjudged_;
  std::vector<StatusesDone> settle_waiters_;
  std::vector<StatusesDone> reconfigurers_;
  std::vector<RunningProbe> probes_;
  std::int64_t largest_counter_ = 0;  // The largest one seen on any node.
  std::int64_t last_hint_ = 0;
  TimePoint hinted_at_ = kLongAgo;
  bool cancels_all_ = false;
  int open_leases_ = 0;  // Those that a caller has.
  std::uint64_t callbacks_ = 0;
  Report report_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_H_

// Engine: the lock protocol of one client (docs/internals/locks.md), without any I/O.
// Owns: the parts (docs/internals/architecture.md, The engine). It only passes events and calls on
// to them.
// Calls: all parts.
// Invariant: only Decide() frees rounds, and no part calls it.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_ENGINE_H_
#define HOLDFAST_LOCK_CORE_ENGINE_ENGINE_H_

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "lock/core/engine/acquirer.h"
#include "lock/core/engine/queries.h"
#include "lock/core/engine/repairs.h"

namespace holdfast::core {

// All locks of one client, or of one of its groups. The engine is told what happened and when
// (`now`), and calls back with results. SendPending() sends its requests to the nodes. next_timer()
// returns when OnTimer() must be called.
//
// Callbacks run inside calls of the engine, and must not call the engine. Only an AcquireDone may
// observe, release or forget its lease. Arguments must be checked before (limits.h). Not
// thread-safe: all calls must be made on one strand.
class Engine {
 public:
  Engine(EngineOptions options, Transport& transport, Randomness& randomness, WallClock& wall_clock,
         TimePoint now);
  Engine(const Engine&) = delete;
  Engine& operator=(const Engine&) = delete;

  // Events of the nodes. At the start each node is connecting. OnNodeDown also reports a failed try
  // to connect. It comes before the calls of OnNodeNoReply for the commands of the lost connection.
  // `missing` is what a node still lacks during its first try to connect. It becomes the reason of
  // the node's votes.
  void OnNodeConnecting(int node, NodeProblem missing) {
    nodes_.OnConnecting(node, std::move(missing));
  }
  void OnNodeReady(int node, const HandshakeResult& handshake, TimePoint now);
  void OnNodeDown(int node, NodeProblem problem, TimePoint now);
  void OnNodeReply(int node, Tag tag, ReplyView reply, TimePoint now);
  void OnNodeNoReply(int node, Tag tag, TimePoint now);

  // Whether an earlier release of Holdfast may use the node (docs/internals/locks.md, Q3).
  void OnOldClientsChecked(int node, bool found) { nodes_.SetHasOldClients(node, found); }

  // Only for speed: loads the records for upcoming replies of a joined call into the CPU cache.
  void ExpectReplies(Tag soon, Tag later) const;

  // The subscription of Transport::Listen() begins or ends on a node, or brings a message.
  void OnListening(int node, bool listening, TimePoint now);
  // `persisted` is false if a durable server may have sent it before writing the grant to its disk.
  void OnNotification(int node, std::string_view text, TimePoint now, bool persisted = true);

  // Whether `tag` is that of an extension or a repair.
  bool IsExtension(Tag tag) const {
    return tag < kGuardTag && RowOf(rounds_.at(tag)).keys == KindRow::kExtends;
  }

  // Whether there are requests to send, or rounds to judge. SendPending() should follow soon. The
  // requests of all calls before it can be sent together (docs/internals/locks.md, Joined calls).
  bool has_pending() const { return rounds_.has_pending(); }
  void SendPending(TimePoint now);

  // See Backlogs::DecidingNode().
  std::optional<int> DecidingNode() const { return nodes_.DecidingNode(); }

  TimePoint next_timer() { return context_.timers.next(); }
  // A cheap lower bound of next_timer(), for callers that may wake up too early.
  TimePoint wake_by() const { return context_.timers.none_before(); }
  void OnTimer(TimePoint now);

  // Cancel() finds an acquisition by its `call_id`. An acquisition with id 0 cannot be
  // cancelled. `names` and `options` must stay valid until `done` is called or destroyed.
  void Acquire(std::uint64_t call_id, std::span<const std::string> names,
               const AcquireOptions& options, AcquireDone done, TimePoint now) {
    acquirer_.Acquire(call_id, names, options, std::move(done), now);
  }
  void Cancel(std::uint64_t call_id, TimePoint now) { acquirer_.Cancel(call_id, now); }
  LeaseId Attach(std::span<const std::string> names, std::string_view token, TimePoint now) {
    return leases_.Attach(names, token, now);
  }
  void Extend(LeaseId id, milliseconds ttl, StatusDone done, TimePoint now) {
    extensions_.Extend(id, ttl, std::move(done), now);
  }
  // Turns an exclusive lease into a reader. The lease must not be that of a job, and an attached
  // lease must have been extended before.
  void Downgrade(LeaseId id, StatusDone done, TimePoint now) {
    permits_.Downgrade(id, std::move(done), now);
  }
  // Sets the number of permits that the nodes remember for `name`.
  void Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now) {
    queries_.Resize(name, max_holders, std::move(done), now);
  }
  // Closes the lease and releases its keys, in the background if `done` is null.
  void Release(LeaseId id, StatusDone done, TimePoint now) {
    releases_.Release(id, std::move(done), now);
  }
  // These are called before Release(), for the lease of a job. If the job did not start, another
  // client may run it. Otherwise the nodes record how it ended.
  void WithdrawRun(LeaseId id) { jobs_.WithdrawRun(id); }
  void SetHowEnded(LeaseId id, std::string how) { jobs_.SetHowEnded(id, std::move(how)); }
  // Closes the lease and leaves its keys to expire.
  void Forget(LeaseId id, TimePoint now) { releases_.Forget(id, now); }

  // The nonce. To attach a reader or a permit, append TokenSuffix().
  std::string_view token(LeaseId id) const { return leases_.at(id.slot).token(); }
  const Share& share(LeaseId id) const { return leases_.at(id.slot).share; }
  // The fences, one for each name.
  std::span<const std::int64_t> fences(LeaseId id) const { return leases_.at(id.slot).fences; }
  // Only for the lease of a job.
  bool may_repeat(LeaseId id) const { return leases_.at(id.slot).job->may_repeat; }
  // Reports the present validity to `observer`, and each change until the lease is closed.
  void Observe(LeaseId id, LeaseObserver* observer) { leases_.Observe(id, observer); }

  // Runs a script on the chosen nodes. Calls back when all of them have answered or failed, at the
  // latest after the command timeout. A node that is not connected fails at once.
  void Run(Query query, QueryDone done, TimePoint now) {
    queries_.Run(std::move(query), std::move(done), now);
  }
  // Makes each node take, extend and release a lock that nobody else uses, whatever the other nodes
  // answer. Returns a vote for each node: kGranted, or the node's first failure.
  void Probe(VotesDone done, TimePoint now) { queries_.Probe(std::move(done), now); }
  // The state of the cluster's witnesses, if this engine has them (AdmissionOptions). It changes
  // only inside calls of this class.
  const WitnessState& witnesses() const { return nodes_.admission().witnesses(); }
  // Sets the state of the witnesses, if another engine has them. Must be called when witnesses() of
  // that engine has changed.
  void SetWitnesses(const WitnessState& witnesses, TimePoint now);

  // Calls back when the first try to connect to each node has ended, or has taken too long
  // (see Gate).
  void WhenSettled(StatusesDone done, TimePoint now) { nodes_.WhenSettled(std::move(done), now); }
  // Makes all connected nodes take this client's configuration, and calls back when they have done
  // so or failed. If there are several engines, the one with the witnesses must come first, because
  // the others wait until the witnesses agree. A configuration with other seats or groups is not
  // replaced.
  void Reconfigure(StatusesDone done, TimePoint now) { nodes_.Reconfigure(std::move(done), now); }

  // `now` matters only for NodeStats::votes_in and LabelStats::near_max_hold.
  Stats GetStats(TimePoint now = TimePoint::max()) const;
  void AddTo(StatsSum& sum, TimePoint now) const;  // The same, for several engines.

  // Cancels all acquisitions, also later ones.
  void CancelAcquisitions(TimePoint now) { acquirer_.CancelAll(now); }
  // Also stops waiting for the first connections. All other operations then end with their answers,
  // or with their connections.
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
  std::uint64_t callbacks() const { return context_.callbacks; }
  Leftover leftover() const { return rounds_.leftover(); }
  TimePoint last_release_due() const { return rounds_.last_release_due(); }

  int node_count() const { return context_.node_count(); }
  // Both are 0 if no operation is under way.
  std::size_t leases_in_use() const { return leases_.in_use(); }
  std::size_t rounds_in_use() const { return rounds_.in_use(); }

 private:
  void OnAdmission(TimePoint now);
  void Count(Round& round, int node, const Answer& answer, TimePoint now);
  void Decide(Round& round, TimePoint now);
  void DecideListed(TimePoint now);
  void Fire(Timer timer, std::uint32_t number, TimePoint now);

  // From the bottom up: a part may only call those that are declared before it.
  Context context_;
  Report report_{context_};
  NodeTable nodes_;
  Rounds rounds_{context_, nodes_};
  Leases leases_{context_, report_, nodes_};
  Extensions extensions_{context_, report_, nodes_, rounds_, leases_};
  Repairs repairs_{context_, report_, nodes_, rounds_, leases_, extensions_};
  Releases releases_{context_, report_, nodes_, rounds_, leases_, extensions_};
  Queries queries_{context_, nodes_, rounds_, leases_};
  RunRecords jobs_{context_, rounds_, leases_, releases_};
  Permits permits_{context_, rounds_, leases_, extensions_};
  WaitQueue queue_{context_, report_, nodes_, rounds_, leases_, releases_, permits_};
  // clang-format off
  Acquirer acquirer_{*this, context_, report_, nodes_, rounds_, leases_, extensions_, releases_,
                     jobs_, permits_, queue_};
  // clang-format on
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_ENGINE_H_

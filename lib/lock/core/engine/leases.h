// Leases: tracks which locks are held, and until when (docs/internals/locks.md, rules 1 and 6). A
// lease is one attempt at a lock, identified by a random nonce, and then the held lock.
// Owns: the pool of leases; the phase, validity and loss timer of each; the index of queued leases
//   by nonce.
// Calls: NodeTable. It sends no request.
// Invariants:
//   - The phase only moves forward, so a loss is final. The holder is notified of it once.
//   - A lease is freed when no caller has it and no round refers to it.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_LEASES_H_
#define HOLDFAST_LOCK_CORE_ENGINE_LEASES_H_

#include <cstddef>
#include <cstdint>
#include <deque>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/flat_hash_map.h"
#include "absl/container/flat_hash_set.h"
#include "absl/status/status.h"
#include "base/pool.h"
#include "base/text.h"
#include "lock/core/engine/records.h"
#include "lock/core/engine/report.h"
#include "lock/core/nodes/node_table.h"

namespace holdfast::core {

// A set of the `capacity` nonces that were added last.
class RecentNonces {
 public:
  explicit RecentNonces(std::size_t capacity) : capacity_(capacity) {}

  void Add(std::string_view nonce) {
    const bool is_new = nonces_.emplace(nonce).second;
    if (!is_new) return;
    oldest_first_.emplace_back(nonce);
    if (oldest_first_.size() <= capacity_) return;
    nonces_.erase(oldest_first_.front());
    oldest_first_.pop_front();
  }
  bool Has(std::string_view nonce) const { return nonces_.contains(ToAbsl(nonce)); }

 private:
  std::size_t capacity_;
  std::deque<std::string> oldest_first_;
  absl::flat_hash_set<std::string> nonces_;
};

// Keeps all leases. A lease is one attempt at a lock and, if that succeeds, the held lock.
class Leases {
 public:
  Leases(Context& context, EventReporter& report, NodeTable& nodes)
      : context_(context), event_reporter_(report), nodes_(nodes) {}

  // Returns the record of a new attempt, with a new nonce. The caller must send a request for it.
  Lease& New(std::span<const std::string> names, milliseconds ttl, bool has_keep_for = false);
  // Returns a lease for a lock that is known only by its release token. It may be on any node.
  Lease& NewFromToken(std::span<const std::string> names, std::string_view token, TimePoint now);
  // Makes the lease of a successful attempt a held lock, and returns its ID for the caller.
  LeaseId MarkAcquired(Lease& lease);
  // Takes over a lock that was acquired elsewhere, given its release token, and returns its ID.
  LeaseId Attach(std::span<const std::string> names, std::string_view token, TimePoint now);
  // Makes the release of an attached lease leave the tombstone of a break.
  static void MarkAsBreak(Lease& lease) {
    lease.state_.is_break = true;
    lease.releaser_id_ = kReleaserIdOfBreak;
  }
  // Sets the ttl with which an attached lease is extended automatically.
  static void SetTtl(Lease& attached, milliseconds ttl) { attached.state_.ttl = ttl; }
  // From now on, the held lease `attached` is valid only while `takeover_lock` is (T3).
  void Pair(Lease& attached, Lease& takeover_lock, TimePoint now);
  // Notes that the job keeps running without its lock. The lease stays valid until `until`.
  void MarkRunningWithoutLock(Lease& lease, TimePoint until);
  // Notes that the lease is released, forgotten or failed, and stops its timers.
  void End(Lease& lease);
  // Invalidates the LeaseId of a lease that has ended. This may free the lease.
  void InvalidateId(Lease& lease);
  // Called when a request for the lease has been freed. Frees the lease if nothing else refers to
  // it. `is_confirmed_release`: the request was a release that all nodes have confirmed.
  void OnRoundFreed(Lease& lease, bool is_confirmed_release);

  // Returns the lease, or null if its caller has released or forgotten it.
  Lease* FindById(LeaseId id) const;
  static LeaseId IdOf(const Lease& lease) { return {lease.number, lease.generation_}; }
  Lease& at(LeaseNumber number) const { return pool_[number]; }
  template <class Function>
  void ForEach(const Function& function) const {
    pool_.ForEach([&](LeaseNumber, Lease& lease) { function(lease); });
  }
  // Whether any caller still has a LeaseId, even of a lost lock.
  bool has_caller_with_lease() const { return caller_lease_count_ > 0; }
  // The number of attempts and held locks in memory.
  std::size_t in_use() const { return pool_.in_use(); }

  // Records the fencing counters and the validity of a node's grant. Does not cast the node's vote.
  void RecordGrant(Round& round, int node, std::span<const std::int64_t> counters);
  // Records the validity of a grant that a node's queue reports after the lease has got its quorum.
  void RecordLateGrant(Lease& lease, int node);
  // Records a node's answer to an extension or a repair as its vote, and updates the validity. The
  // lock may turn out to be lost.
  void RecordExtensionVote(Round& round, int node, bool has_lock, TimePoint now);
  // Stops counting the node towards the validity of the lease.
  static void RemoveConfirmation(Lease& lease, int node) {
    lease.validity_.RemoveConfirmation(node);
  }
  // Returns when the lock will be reported as lost, unless nodes confirm it for longer.
  TimePoint LossReportTime(const Lease& lease) const;
  // A loss is reported a margin before the lock expires. Sets that margin to suit `ttl`.
  void SetLossMargin(Lease& lease, milliseconds ttl);
  // Reports the loss now if it is due, because the timer may be late.
  void CheckExpiry(Lease& lease, TimePoint now);
  // Reports a held lease as lost because its time is over.
  void Expire(Lease& lease);
  // Reports the present validity to `observer`, and then each change.
  void Observe(LeaseId id, LeaseObserver* observer);
  // Notifies all holders that their locks are lost, for Engine::Abandon().
  void Abandon();

  // Notes that the attempt may be in the nodes' queues from now on, so they may send notifications
  // with its nonce.
  void SetUsesQueue(Lease& lease);
  // Returns the lease with this nonce if it uses a queue, or else null.
  Lease* FindQueuedByNonce(std::string_view nonce) const;
  Lease* FindAnyWaiting() const;  // Any lease that waits in a queue, or null.
  // Notes that the caller has given up the lease without a release, so another process may use it.
  void OnDetached(const Lease& lease) { detached_.Add(lease.nonce()); }
  // Whether the lock with this nonce needs no release, or may belong to another process by now.
  bool IsReleasedOrDetached(std::string_view nonce) const {
    return released_.Has(nonce) || detached_.Has(nonce);
  }

  // Returns the error that follows from the votes of a round.
  absl::Status FailureOf(const Round& round) const;
  // Returns an error about the lease. If `round` is not null, the error lists its votes.
  absl::Status ErrorOf(const Lease& lease, Failure::Kind kind, const char* summary,
                       const Round* round = nullptr) const;
  // Returns the error for an operation on a lease that is not held any more.
  absl::Status LostStatus(const Lease& lease, const Round* round = nullptr) const;
  // Returns the error for a call with an invalid LeaseId.
  static absl::Status InvalidIdStatus();

 private:
  static constexpr std::uint64_t kReleaserIdOfBreak = 0;  // parts/revocation.lua knows it too.

  // Marks the lease as held, and returns the ID by which the caller refers to it.
  LeaseId GiveToCaller(Lease& lease);
  // Records that the node has the lease's keys for the round's ttl, counted from the request.
  void RecordConfirmation(const Round& round, int node);
  // Recomputes the validity from the nodes' confirmations. A new confirmation can only lengthen it.
  // A node that lacks the keys may leave the lease without a quorum, and then it is lost at once.
  // `revocation` is the reason that the nodes give for that.
  void UpdateValidity(Lease& lease, TimePoint now, Revocation revocation = Revocation::kNone);
  // Moves the timer that reports the loss, and notifies the holder.
  void OnValidityChanged(Lease& lease);
  // Passes the current validity to the holder's LeaseObserver. If that replies that its own timer
  // has already reported a loss, marks the lock as lost.
  void SendValidityToHolder(Lease& lease);
  void MarkLost(Lease& lease, TimePoint lost_at, std::string_view why);
  void FreeIfUnused(Lease& lease);

  Context& context_;
  EventReporter& event_reporter_;
  NodeTable& nodes_;
  Pool<Lease, LeaseNumber> pool_;
  int caller_lease_count_ = 0;  // The number of leases whose LeaseId a caller still has.
  absl::flat_hash_map<std::string, Lease*> queued_;  // By nonce.
  // The nonces of locks that were given up without a release, and of released ones. A notification
  // of a grant may arrive after such a lease was freed, and must not cause a release.
  RecentNonces detached_{100'000};
  RecentNonces released_{1'000};
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_LEASES_H_

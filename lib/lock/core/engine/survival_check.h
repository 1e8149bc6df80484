// SurvivalCheck: refuses a kept lock that a crash of its only server would visibly end
// (docs/internals/kept.md, K9). An Acquire call asks the server before its first attempt, and again
// once the lock is kept, until half of the replicas have it.
// Owns: each call's SurvivalProgress.
// Calls: Rounds, NodeTable.
// Invariant: a call succeeds only after an answer that was read later than its lock was kept.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_SURVIVAL_CHECK_H_
#define HOLDFAST_LOCK_CORE_ENGINE_SURVIVAL_CHECK_H_

#include <optional>

#include "lock/core/engine/rounds.h"

namespace holdfast::core {

// Judges whether a server can keep a lock for longer than a quarantine protects it.
class SurvivalCheck {
 public:
  SurvivalCheck(Context& context, const NodeTable& nodes, Rounds& rounds)
      : context_(context), nodes_(nodes), rounds_(rounds) {}

  // Whether the call's lock needs the check, and its present attempt has not passed it.
  bool IsDue(const Acquisition& call) const;
  // Returns the check that precedes an attempt. `no_lock` is never requested.
  Round& NewRoundBeforeAttempt(Acquisition& call, Lease& no_lock);
  // Returns the first check of the lock that the call has just kept.
  Round& NewFirstRound(Acquisition& call, TimePoint now);
  // Returns the check that follows the call's present one.
  Round& NewFurtherRound(Acquisition& call, TimePoint now);

  // Turns a node's answer into its vote.
  void CastVote(Round& round, int node, const answer::Safeguards& safeguards) const;
  // Each of these returns what the call must do next, given the votes on its latest check.
  static NextAction DecideBeforeAttempt(Acquisition& call, TimePoint now);
  NextAction Decide(Acquisition& call, TimePoint now);

 private:
  // Whether the lock may be on only one server, as far as the client knows by now.
  bool HasOneServer() const;
  // Returns the risks that an operator must remove or acknowledge, or else nullopt.
  std::optional<NodeProblem> RiskOf(const answer::Safeguards& safeguards) const;
  // Returns what the replicas or the append-only file still lack, or else nullopt.
  std::optional<NodeProblem> LagOf(const answer::Safeguards& safeguards,
                                   const SurvivalProgress& progress) const;
  // Whether nothing but a replica could preserve the lock, and the user has not accepted that.
  bool NeedsReplica(const answer::Safeguards& safeguards) const;
  // Whether the user has accepted what a failover may lose.
  bool AcceptsFailovers() const;
  bool HasAcknowledged(WarningKind kind) const;

  Context& context_;
  const NodeTable& nodes_;
  Rounds& rounds_;
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_SURVIVAL_CHECK_H_

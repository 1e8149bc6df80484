// Queries: the operations that hold no lock for a caller: running any script, resizing a semaphore,
// and the probe, which tests whether each node can hold a lock. They await all nodes' answers, not
// only those of a quorum.
// Owns: the running probes, and each round's RunningQuery.
// Calls: Leases, Rounds, NodeTable.
// Invariant: a probe releases its lock on every node that may have it.
#ifndef HOLDFAST_LOCK_CORE_ENGINE_QUERIES_H_
#define HOLDFAST_LOCK_CORE_ENGINE_QUERIES_H_

#include <string>
#include <vector>

#include "lock/core/engine/leases.h"
#include "lock/core/engine/rounds.h"

namespace holdfast::core {

// Runs arbitrary scripts, resizes semaphores, and tests the nodes. These operations wait for the
// answers of all nodes, not only for a quorum.
class Queries {
 public:
  Queries(Context& context, NodeTable& nodes, Rounds& rounds, Leases& leases)
      : context_(context), nodes_(nodes), rounds_(rounds), leases_(leases) {}

  // Runs a script on the nodes that `query` lists.
  void Run(Query query, QueryDone done, TimePoint now);
  // Sets the number of permits of the semaphore `name`.
  void Resize(const std::string& name, int max_holders, StatusDone done, TimePoint now);
  // Tests whether each node can take, extend and release a lock.
  void Probe(VotesDone done, TimePoint now);
  // Ends each Run() and Probe() with an empty result, after an exception in the engine.
  void Abandon();

  // Stores a node's reply to the script of Run().
  static void StoreReply(Round& round, int node, ReplyView reply);
  // Once all nodes have answered or failed, completes the operation or starts its next round.
  void Decide(Round& round, TimePoint now);

 private:
  // A test in progress of whether each node can take, extend and release a lock.
  struct RunningProbe {
    std::vector<NodeVote> votes;  // For each node: its first failure, or kGranted.
    VotesDone done;
    const Round* round = nullptr;  // The probe's current step: its acquire, extension or release.
  };

  // If a broken connection has kept the round from a quorum, replaces it by one that waits for the
  // reconnect, and returns true (rule 13).
  bool RepeatAfterReconnect(Round& round, TimePoint now);
  // The same for a query that has found a disposable server in quarantine (rule 18).
  bool RepeatAfterWaiver(Round& round, TimePoint now);
  void Repeat(Round& round, TimePoint now);
  // Calls back with the answer of each node to a script that Run() has sent, and ends the round.
  void FinishQuery(Round& round, TimePoint now);
  void StartProbeRound(RunningProbe probe, RequestKind kind, Lease& lease, NodeSet skipped,
                       TimePoint now);
  // Starts the step after `last`, or calls back if that was the final one. The steps are: acquire a
  // test lock, extend it on the nodes that granted it, and release it.
  void ContinueProbe(Round& last, TimePoint now);

  Context& context_;
  NodeTable& nodes_;
  Rounds& rounds_;
  Leases& leases_;
  std::vector<RunningProbe> probes_;  // The calls of Probe() that are still testing the nodes.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_ENGINE_QUERIES_H_

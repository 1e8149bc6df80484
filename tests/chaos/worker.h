// A process that takes locks until the run is over.
#ifndef HOLDFAST_TESTS_CHAOS_WORKER_H_
#define HOLDFAST_TESTS_CHAOS_WORKER_H_

#include "chaos/ledger.h"
#include "holdfast/options.h"

namespace holdfast::testing {

// What all workers of a run have in common.
struct Shift {
  ClientOptions options = {};
  std::uint64_t seed = 0;
  std::string store = {};         // The unix socket of the store's server; empty: none.
  std::int64_t clocks_apart = 0;  // By how much wall clocks of workers may be off, in ns.
  bool breaks = false;            // Whether some of the long holds are broken.
};

// Works in all roles at the same time, each with a client of its own; the locks' ttl is the
// client's max_ttl. False if a call failed in a way that faults of the nodes do not explain.
bool Work(int worker, const Shift& shift, Ledger& ledger);

// The processes of a chaos run.

// A process that dies with this one; `body` says whether it went well. To be called before this
// process has a client, and so threads.
pid_t Fork(const std::function<bool()>& body);

std::vector<pid_t> StartWorkers(const Shift& shift, Ledger& ledger);

// Marks the nodes, or the cluster's seats, as new, so that they vote at once. Runs in a child
// process, so that this process starts no threads. Returns false on failure.
bool Install(ClientOptions options);

// Waits for the processes. Returns whether they all exit successfully and in time.
bool Join(const std::vector<pid_t>& processes);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_WORKER_H_

// A process that reads, writes and takes permits until the run is over.
#ifndef HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_
#define HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_

#include "chaos/worker.h"

namespace holdfast::testing {

// The names of a chaos run with several holders, and how each is used.
struct ShareUse {
  const char* title = "";
  int permits = 0;
  bool readers = false;
  bool queues = true;
};

// By the number of the name. The exclusive lock shows what the faults cost any lock.
inline constexpr std::array<ShareUse, 6> kShareUses = {{
    {.title = "exclusive"},
    {.title = "readers, writers", .readers = true},
    {.title = "the same, polling", .readers = true, .queues = false},
    {.title = "2 permits", .permits = 2},
    {.title = "the same, polling", .permits = 2, .queues = false},
    {.title = "4 permits", .permits = 4},
}};

// Works on all names of kShareUses at the same time, with one client. A call that got nothing is
// noted as a hold without a fence, so that its wait is seen. False if a call failed in a way that
// faults do not explain.
bool WorkOnShares(int worker, const Shift& shift, Ledger& ledger);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_

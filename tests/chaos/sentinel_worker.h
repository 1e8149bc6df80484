// A process that contends for the locks of a Sentinel group, and makes fenced writes.
#ifndef HOLDFAST_TESTS_CHAOS_SENTINEL_WORKER_H_
#define HOLDFAST_TESTS_CHAOS_SENTINEL_WORKER_H_

#include "chaos/sentinel_site.h"
#include "chaos/worker.h"

namespace holdfast::testing {

// The holds that one data server has granted since the last reset. Kept in shared memory.
struct Grants {
  std::atomic<int> count = 0;
  std::atomic<std::int64_t> first = 0;  // As BootTime(); 0: none.
};
using GrantsByServer = std::array<Grants, SentinelSite::kServers>;

// Takes one lock briefly and often, and another one for about a whole lease, until the run is over.
// Returns false if a call failed in a way that a fail-over does not explain.
bool WorkOnGroup(int worker, const Shift& shift, const SentinelSite& site, Ledger& ledger,
                 GrantsByServer& grants);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SENTINEL_WORKER_H_

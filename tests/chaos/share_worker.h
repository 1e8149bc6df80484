// A process that reads, writes and takes permits until the run is over.
#ifndef HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_
#define HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_

#include "chaos/ledger.h"
#include "chaos/worker.h"

namespace holdfast::testing {

// Works on all names of kShareUses at the same time, with one client. A call that got nothing is
// noted as a hold without a fence, so that its wait is seen. False if a call failed in a way that
// faults do not explain.
bool WorkOnShares(int worker, const Shift& shift, Ledger& ledger);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARE_WORKER_H_

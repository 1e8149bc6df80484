// A load process that takes its commands as lines of text.
#ifndef HOLDFAST_BENCH_LOAD_WORKER_H_
#define HOLDFAST_BENCH_LOAD_WORKER_H_

#include <string_view>

#include "load/setup.h"

namespace holdfast::bench {

// Answers {} when it is ready, then each line of standard input with one line of JSON, until that
// ends. Times are nanoseconds of the steady clock, CPU time that of all threads of the process.
//   plain, limit, async, blocking, scoped, hot, atomize, background
//                            pairs IN_FLIGHT COUNT: seconds, cpu, allocations, acquires, pairs
//                            drain: {}
//   async                    operation NAMES PERMITS IS_READER EXTENSIONS, occupy COUNT: {}
//   cache                    miss CALLERS: computations
//   plain, limit             acquire COUNT, release COUNT: {}
//   contender, polling, pausing, permit, ring
//                            contend SECONDS HOLD_US: holds, failed
//   scattered                contend SECONDS HOLD_US NAMES: holds, failed
//   busy, sharing            compete CALLERS SECONDS HOLD_US: holds, failed
//   holder                   hold LOCKS SECONDS: cpu_share, lost, bytes_per_lock
//                            wait CALLS: bytes_per_waiter
//                            hoard LOCKS, once LOCKS: {}
int RunWorker(std::string_view kind, const Setup& setup);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_WORKER_H_

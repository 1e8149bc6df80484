// The file descriptors and the memory that a benchmark needs from the system.
#ifndef HOLDFAST_CLI_BENCH_RESOURCES_H_
#define HOLDFAST_CLI_BENCH_RESOURCES_H_

#include <cstddef>

#include "absl/status/status.h"

namespace holdfast::cli {

// Raises the soft limit on open files if the clients need that. Fails if the hard limit is too low:
// clients without all of their connections would still work, but give wrong figures.
absl::Status ReserveDescriptors(int connections, int threads, std::size_t nodes);

// Sets memory aside, and frees it when an allocation fails. Then the benchmark can still release
// its locks, remove its keys and stop its servers.
void ReserveMemory();

// Frees the reserve after an allocation has failed that did not use operator new.
void RecordLackOfMemory();

// Fails after the reserve was needed. May be called from any thread.
absl::Status CheckMemory();

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_BENCH_RESOURCES_H_

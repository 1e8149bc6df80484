// Reads of several values, whose replies must stay within the limits of the Redis client.
//
// A reply that exceeds `max_reply_bytes` or `max_reply_elements` ends the connection, and with it
// the commands of all other callers. Only the server knows the size in advance, so a script
// executes the read, and passes its reply on if that fits.
#ifndef HOLDFAST_CACHE_BOUNDED_READS_H_
#define HOLDFAST_CACHE_BOUNDED_READS_H_

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "absl/status/statusor.h"
#include "cache/state.h"

namespace holdfast::detail {

// The script can pass at most 8,000 arguments to a command, and blocks the server while it runs.
inline constexpr std::size_t kMostKeysOfRead = 5'000;

struct BoundedReply {
  bool fits() const { return parts == 1 && !oversized_element; }

  Reply reply = {};       // Only if it fits.
  std::size_t parts = 1;  // At least so many replies are needed for all elements.
  // The index of an element that is too large for any reply.
  std::optional<std::size_t> oversized_element = {};
};

// One for each read, or the first error.
using BoundedReplies = absl::StatusOr<std::vector<BoundedReply>>;

// Sends `reads` as a pipeline. The arguments of each must be keys of one slot, and its reply a flat
// array. If the server refuses the script, the reads are sent as they are.
void ReadBounded(const CachePointer& cache, Batch reads, Completion<BoundedReplies> done);

// Returns the error for something that does not fit into a reply, and cannot be split.
absl::Status TooLargeToRead(const CacheState& cache, const std::string& what);

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_BOUNDED_READS_H_

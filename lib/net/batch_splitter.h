// Decides when a batch of calls is written in two halves.
//
// Callers that are answered together call again together, so a pool of workers would stay in one
// batch forever. The client, the network and the server would then take turns, with two of them
// idle at any time. Two halves keep two of them busy. The halves stay apart by themselves, unless
// the server is saturated. More pieces cost more writes and script calls than their overlap gains.
#ifndef HOLDFAST_NET_BATCH_SPLITTER_H_
#define HOLDFAST_NET_BATCH_SPLITTER_H_

#include <chrono>
#include <cstddef>

#include "base/time.h"

namespace holdfast::net {

// Not thread-safe.
class BatchSplitter {
 public:
  // Records that replies were read, and how long the oldest request had waited for them.
  void OnReplies(core::nanoseconds wait) {
    was_wait_long_ = wait >= kLongWait;
    if (reads_until_split_ > 0) --reads_until_split_;
  }

  // Whether to split a batch that finds no request under way.
  bool is_due() const { return was_wait_long_ && reads_until_split_ == 0; }

  // Returns how many of these calls to write first. A small batch stays whole.
  std::size_t Split(std::size_t calls) {
    if (calls < kSmallestBatch) return calls;
    reads_until_split_ = kReadsPerSplit;
    return calls / 2;
  }

 private:
  // With a shorter wait or a smaller batch, a second script call costs more than the overlap gains.
  static constexpr core::nanoseconds kLongWait = std::chrono::microseconds(300);
  static constexpr std::size_t kSmallestBatch = 16;
  // A saturated server merges the halves again, and should rarely pay for new ones.
  static constexpr int kReadsPerSplit = 16;

  bool was_wait_long_ = false;
  int reads_until_split_ = kReadsPerSplit;
};

}  // namespace holdfast::net

#endif  // HOLDFAST_NET_BATCH_SPLITTER_H_

// The names of the Redis keys that belong to a lock (docs/internals/locks.md, Keys and scripts).
#ifndef HOLDFAST_LOCK_CORE_KEY_SET_H_
#define HOLDFAST_LOCK_CORE_KEY_SET_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "redis/core/resp.h"
#include "scripts/scripts.h"

namespace holdfast::core {

// The key of a lock's fencing counter is this prefix, followed by the key of the lock.
inline constexpr std::string_view kCounterPrefix = "holdfast:fence:";

// The prefixes of a job's run records, which show which scheduled times have run, and of its job
// record, which has its schedule and history (docs/internals/jobs.md).
inline constexpr std::string_view kRunRecordsPrefix = "holdfast:fired:";
inline constexpr std::string_view kJobPrefix = "holdfast:job:";

// How long a node keeps the run records of a job. Their expiry cannot cause a second run, because
// long before it the node refuses their scheduled times as too old.
inline constexpr milliseconds kRunRecordRetention = std::chrono::hours(24 * 400);

// The keys that the scripts create for queues (docs/internals/locks.md, Queues).
inline constexpr std::string_view kQueuePrefix = "holdfast:wait:";
// A key with this prefix shows that a waiting client is still alive.
inline constexpr std::string_view kClientKeyPrefix = "holdfast:client:";
// A queue regularly leaves its lock free for a moment, so that clients that poll can get it. Keys
// with this prefix control these pauses: they show that somebody polls, and when one was last due.
inline constexpr std::string_view kPausePrefix = "holdfast:way:";
// Exists if any client has recently joined a queue on the node.
inline constexpr std::string_view kRecentWaitersKey = "holdfast:guard:waits";

// Another process can release a lock if it has the lock's release token. It then leaves a key with
// this prefix, the tombstone, so that the original holder cannot restore the lock's keys (R9).
inline constexpr std::string_view kTombstonePrefix = "holdfast:guard:revoked:";

// The keys that the scripts create for a semaphore's number of permits, and for a waiting writer's
// block on new readers (docs/internals/locks.md, Several holders).
inline constexpr std::string_view kPermitLimitPrefix = "holdfast:limit:";
inline constexpr std::string_view kReaderBlockPrefix = "holdfast:wanted:";

// Whether `key`, without its hash tag, is one of Holdfast's auxiliary keys, such as a fencing
// counter or a queue. A scan for locks or cached values may find these keys too.
bool IsProtocolKey(std::string_view key);

// Derives the key of a job's run records from `counter`, the key of its lock's fencing counter.
std::string RunRecordsKeyOf(std::string_view counter);

// The Redis keys of one or more locks that are acquired together. Each lock has its own key and
// that of its fencing counter. They are already encoded as arguments of a Redis command. A KeySet
// keeps its memory from one Assign() to the next.
class KeySet {
 public:
  // Builds the keys of the locks `names`. `tags` has the hash tag with which each node's keys
  // begin, or "" for a node without one. If `tags` itself is empty, all nodes share the keys.
  void Assign(std::span<const std::string> names, std::string_view prefix,
              std::span<const std::string> tags = {});

  std::size_t size() const { return name_count_; }  // The number of locks.
  // The key of a lock: <tag><prefix><name>.
  std::string_view lock(int node, std::size_t i) const { return View(KeyRangesOf(node, i).lock); }
  // The key of the lock's fencing counter.
  std::string_view counter(int node, std::size_t i) const {
    return View(KeyRangesOf(node, i).counter);
  }
  std::string_view name(std::size_t i) const { return lock(0, i).substr(name_start_); }

  // Returns all keys of a node in RESP encoding: for each name the key of the lock, then the key of
  // the counter.
  std::string_view Encoded(int node) const {
    const std::size_t first = has_tags_ ? static_cast<std::size_t>(node) * name_count_ : 0;
    const std::uint32_t start = first == 0 ? 0 : EndOf(key_ranges_[first - 1]);
    return View({start, EndOf(key_ranges_[first + name_count_ - 1]) - start});
  }

  // Returns the names for messages, with ", " between them.
  std::string Text() const;

 private:
  // A substring of `text_`.
  struct Range {
    std::uint32_t start = 0;
    std::uint32_t size = 0;
  };
  // Where the two keys of one lock are in `text_`.
  struct KeyRanges {
    Range lock;     // The key of the lock itself.
    Range counter;  // The key of its fencing counter.
  };

  std::string_view View(Range range) const { return text_.text().substr(range.start, range.size); }
  // Returns where the keys of the `i`-th lock on `node` are.
  const KeyRanges& KeyRangesOf(int node, std::size_t i) const {
    return key_ranges_[(has_tags_ ? static_cast<std::size_t>(node) * name_count_ : 0) + i];
  }
  // Returns the offset in `text_` at which the encoding of the pair ends.
  static std::uint32_t EndOf(const KeyRanges& pair) {
    return pair.counter.start + pair.counter.size + static_cast<std::uint32_t>(kLineEndBytes);
  }
  // Adds the two keys of the lock `name` to `text_` and `key_ranges_`.
  void Append(std::string_view tag, std::string_view prefix, std::string_view name);

  WrittenArguments text_;  // All keys, in RESP encoding.
  // One element for each lock. If `has_tags_`, these elements are repeated for each node.
  absl::InlinedVector<KeyRanges, 1> key_ranges_;
  std::size_t name_count_ = 0;
  bool has_tags_ = false;  // Whether each node has its own keys, which begin with its hash tag.
  std::size_t name_start_ = 0;  // Where the name starts in the first node's keys.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_KEY_SET_H_

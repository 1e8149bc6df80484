// The keys of a lock on the nodes.
#ifndef HOLDFAST_LOCK_CORE_KEY_SET_H_
#define HOLDFAST_LOCK_CORE_KEY_SET_H_

#include <cstddef>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>

#include "absl/container/inlined_vector.h"
#include "lock/core/scripts/scripts.h"
#include "redis/core/resp.h"

namespace holdfast::core {

// The key of a lock's fencing counter is this, and then the key of the lock.
inline constexpr std::string_view kCounterPrefix = "holdfast:fence:";

inline constexpr std::string_view kRunsPrefix = "holdfast:fired:";
inline constexpr std::string_view kJobPrefix = "holdfast:job:";

// How long a node remembers the runs of a job. Much earlier, instants are too old to run.
inline constexpr milliseconds kRunsRetention = std::chrono::hours(24 * 400);

// The keys of queues, which the scripts make (docs/internals/locks.md, Queues).
inline constexpr std::string_view kQueuePrefix = "holdfast:wait:";
inline constexpr std::string_view kWaitingPrefix = "holdfast:client:";
inline constexpr std::string_view kPausePrefix = "holdfast:way:";
inline constexpr std::string_view kWaitsKey = "holdfast:guard:waits";
inline constexpr std::string_view kRevokedPrefix = "holdfast:guard:revoked:";  // Tombstones (R9).

// The scripts make these keys, too (docs/internals/locks.md, Several holders).
inline constexpr std::string_view kLimitPrefix = "holdfast:limit:";
inline constexpr std::string_view kWantedPrefix = "holdfast:wanted:";

// Return the key with the runs of a job, and that of a queue. `counter` is the key of the lock's
// fencing counter.
std::string RunsKeyOf(std::string_view counter);
std::string QueueKeyOf(std::string_view counter);

// A KeySet keeps its memory from one Assign() to the next.
class KeySet {
 public:
  // `tags` has for each node the hash tag at the start of its keys, or an empty text. If `tags`
  // itself is empty, the keys are the same on all nodes.
  void Assign(std::span<const std::string> names, std::string_view prefix,
              std::span<const std::string> tags = {});

  std::size_t size() const { return names_; }
  // The key of a lock: <tag><prefix><name>.
  std::string_view lock(int node, std::size_t i) const { return View(PairOf(node, i).lock); }
  // The key of the lock's fencing counter.
  std::string_view counter(int node, std::size_t i) const { return View(PairOf(node, i).counter); }
  std::string_view name(std::size_t i) const { return lock(0, i).substr(name_start_); }

  // All keys of a node as they are written in a command: for each name the key of the lock, then
  // the key of the counter.
  std::string_view Written(int node) const {
    const std::size_t first = tagged_ ? static_cast<std::size_t>(node) * names_ : 0;
    const std::uint32_t start = first == 0 ? 0 : EndOf(pairs_[first - 1]);
    return View({start, EndOf(pairs_[first + names_ - 1]) - start});
  }

  // Returns the names for messages, with ", " between them.
  std::string Text() const;

 private:
  struct Place {
    std::uint32_t start = 0;
    std::uint32_t size = 0;
  };
  struct Pair {
    Place lock;
    Place counter;
  };

  std::string_view View(Place place) const { return text_.text().substr(place.start, place.size); }
  const Pair& PairOf(int node, std::size_t i) const {
    return pairs_[(tagged_ ? static_cast<std::size_t>(node) * names_ : 0) + i];
  }
  static std::uint32_t EndOf(const Pair& pair) {
    return pair.counter.start + pair.counter.size + static_cast<std::uint32_t>(kLineEndBytes);
  }
  void Append(std::string_view tag, std::string_view prefix, std::string_view name);

  WrittenArguments text_;
  absl::InlinedVector<Pair, 1> pairs_;  // For each name; with tags, for each node and name.
  std::size_t names_ = 0;
  bool tagged_ = false;
  std::size_t name_start_ = 0;  // Where the name starts in the first node's keys.
};

}  // namespace holdfast::core

#endif  // HOLDFAST_LOCK_CORE_KEY_SET_H_

// Finds the holder of a lock from its keys on all nodes.
#ifndef HOLDFAST_CLI_LOCKS_LISTED_LOCK_H_
#define HOLDFAST_CLI_LOCKS_LISTED_LOCK_H_

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>

#include "cli/holders.h"
#include "cli/locks/lock_keys.h"
#include "cli/verdict.h"

namespace holdfast::cli {

// A name that is taken on one node at least.
struct ListedLock {
  std::string name;
  // kFree if a quorum of nodes has no key. The others may have keys of an attempt to take the lock,
  // or of a holder that has lost it.
  Verdict::State state = Verdict::State::kUnknown;
  std::string holder = {};  // For kHeld.
  std::string note = {};    // Why nobody holds the lock, or which foreign key it has.
  // The wall clock of the holder when it took the lock. Absent if its fencing counter is no time.
  std::optional<std::chrono::sys_time<std::chrono::microseconds>> since = {};
  // The time until the lock expires, or without a holder, until all keys expire. The value is
  // absent if there is no expiry.
  std::optional<std::chrono::milliseconds> remaining = {};
  std::uint64_t fence = 0;  // For kHeld; 0 if it is not known.
  // For kHeld, if readers or permits hold the lock. Then `since` is that of the oldest.
  Holders holders = {};
};

// Returns nullopt if there is no key.
std::optional<ListedLock> JudgeKeys(const std::string& name, std::span<const LockKey> keys,
                                    int quorum);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_LISTED_LOCK_H_

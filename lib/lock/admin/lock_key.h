// What one node stores in the key of a lock, parsed from the replies of the scripts that read locks
// (inspect.lua, list.lua, break.lua and job.lua).
//
// A lock has either one exclusive holder, or readers, or holders of a semaphore's permits. A grant
// is one node's vote for one holder, and is identified by the holder's random nonce.
#ifndef HOLDFAST_LOCK_ADMIN_LOCK_KEY_H_
#define HOLDFAST_LOCK_ADMIN_LOCK_KEY_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "lock/core/admission/quorum.h"
#include "lock/core/query.h"

namespace holdfast::admin {

// The value of LockKey::ttl for a key that never expires.
inline constexpr std::chrono::milliseconds kNoExpiry = std::chrono::milliseconds::max();

// The name that the Redis command TYPE gives to strings.
inline constexpr std::string_view kRedisStringType = "string";

// A script's reply has a pair of elements for each lock's key: its value, and its PTTL.
struct KeyReply {
  static constexpr std::size_t kValue = 0;
  static constexpr std::size_t kPttl = 1;
  static constexpr std::size_t kSize = 2;
};

// One node's grant to an exclusive holder, a reader, or the holder of a permit.
struct KeyHolder {
  std::string nonce = {};  // Must stay secret, because anybody who knows it can release the lock.
  std::string owner = {};
  std::uint64_t counter = 0;         // The fencing counter of the grant; 0 without fencing.
  int slot = 0;                      // The number of a permit, from 1. It is 0 for other holders.
  std::chrono::milliseconds ttl{0};  // Only for readers and permits.
  // Whether the node has only reserved the permit's slot for this holder. Such a reservation keeps
  // other holders out, but is no vote (S5).
  bool is_reservation = false;
};

struct LockKey {
  enum class Kind {
    kSilent,          // The node did not answer, or was not asked.
    kMayHaveLostKey,  // There is no key, but the node does not vote and may have lost one.
    kNone,            // There is no key.
    // In the remaining cases the key exists. exists() relies on this order.
    kExclusive,
    kReaders,
    kPermits,
    kForeign,  // The key was written by another program.
  };
  bool exists() const { return kind >= Kind::kExclusive; }
  bool is_shared() const { return kind == Kind::kReaders || kind == Kind::kPermits; }

  Kind kind = Kind::kSilent;
  std::chrono::milliseconds ttl{0};
  KeyHolder holder = {};          // Only for kExclusive.
  std::string foreign_type = {};  // Only for kForeign: the key's Redis type, such as "hash".
  int max_holders = 0;            // The semaphore's number of permits, or 0.
  int holder_count = 0;           // The number of readers or permits that have not expired.
  // The readers or permits, sorted by nonce. The list may be incomplete.
  std::vector<KeyHolder> holders = {};
  // Whether the node has further holders that did not fit into its reply.
  bool has_more_holders = false;
  int node = 0;
  // The nodes that run on the same server as `node`, and so fail together. Includes `node`.
  core::NodeSet nodes_on_server = {};
};

// Returns the query of inspect.lua for the lock with this key. It lists no waiters.
core::Query InspectQuery(const std::string& key);

// Returns each node's key of one lock. If the script has read several locks, `index` selects one.
std::vector<LockKey> ReadKeys(const core::QueryResult& result, std::size_t index = 0);

// Returns an integer reply as a count. The value is clamped, so that it is never negative, and the
// sum of two counts fits into an int.
int ToCount(const Reply& number);

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_LOCK_KEY_H_

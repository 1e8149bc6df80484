// What the nodes have under the names of locks.
#ifndef HOLDFAST_CLI_LOCKS_LOCK_KEYS_H_
#define HOLDFAST_CLI_LOCKS_LOCK_KEYS_H_

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/holders.h"
#include "cli/locks/key_nodes.h"
#include "holdfast/reply.h"

namespace holdfast::cli {

// One node's key of a lock. The texts belong to a reply.
struct LockKey {
  enum class Kind {
    kNone,
    kLock,
    kShared,   // Of readers or permits.
    kForeign,  // Of another program. It counts as held.
    kSilent,   // The node did not answer, or has no key but may have lost one.
  };
  Kind kind = Kind::kSilent;
  std::string_view token;     // kLock. It is a secret.
  std::uint64_t counter = 0;  // kLock: the fencing counter of the grant; 0 without fencing.
  std::string_view owner;     // kLock.
  std::string_view type;      // kForeign: "hash".
  std::optional<std::chrono::milliseconds> ttl;  // Absent if the key never expires.
  Holders holders;                               // kShared: those that have not expired.
  std::vector<std::string_view> nonces;  // kShared: of expired holders, too. They are secrets.
};

// The keys of several locks of one group.
class LockKeys {
 public:
  // With kFew, the holders of a key that has many are only counted, which keeps a survey quick.
  enum class Listed { kFew, kAll };

  // Asks the first `most` responsive nodes in parallel. The other nodes count as silent.
  static void Read(const KeyNodes& nodes, KeyNodeGroup& group,
                   const std::vector<std::string>& names, int most, Listed listed,
                   std::function<void(const LockKeys&)> done);

  // Returns the keys of one lock, node by node.
  std::vector<LockKey> Of(std::size_t name) const;

 private:
  const KeyNodeGroup* group_ = nullptr;
  std::vector<Reply> replies_;  // By node.
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_LOCK_KEYS_H_

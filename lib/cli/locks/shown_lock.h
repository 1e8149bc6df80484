// A lock as somebody was shown it, so that exactly this lock can be removed.
#ifndef HOLDFAST_CLI_LOCKS_SHOWN_LOCK_H_
#define HOLDFAST_CLI_LOCKS_SHOWN_LOCK_H_

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "cli/locks/key_nodes.h"
#include "cli/locks/listed_lock.h"
#include "cli/locks/lock_keys.h"

namespace holdfast::cli {

class ShownLock {
 public:
  // Reads the keys of the lock on all nodes.
  ShownLock(KeyNodes& nodes, std::string name);

  // Absent if no node has a key.
  const std::optional<ListedLock>& lock() const { return lock_; }

  // Fails if the nodes count readers or permits, but do not tell who they are.
  absl::Status CheckRights() const;

  // Removes the keys from all nodes, unless they have changed. Locks of Holdfast are released, so
  // that their fences go on rising.
  // Errors: the nodes that answer still have some of the keys.
  absl::Status Remove();

  // Whether Remove() still found some of it.
  bool was_there() const { return was_there_; }

 private:
  LockKeys ReadKeys();
  void Release();
  // Asks for the digests of the keys of other programs, node by node. Deletes those that have the
  // digest in `unwanted`.
  std::vector<std::string> AskForeign(const LockKeys& keys,
                                      const std::vector<std::string>& unwanted);
  bool Remains();

  KeyNodes& nodes_;
  KeyNodeGroup& group_;
  const std::string name_;
  std::optional<ListedLock> lock_;
  std::set<std::string> tokens_;      // Of all holders and attempts.
  std::vector<std::string> digests_;  // By node; empty where no other program has a key.
  absl::Status status_;
  bool has_unlisted_ = false;
  bool was_there_ = false;
};

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_SHOWN_LOCK_H_

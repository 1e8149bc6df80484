// Matches the takeover locks of a listing with the locks that their workers use (T1).
//
// The name of a takeover lock is a hash of the other lock's nonce, and cannot be reversed. So the
// index hashes the nonces of the locks that are read.
#ifndef HOLDFAST_LOCK_ADMIN_TAKEOVER_INDEX_H_
#define HOLDFAST_LOCK_ADMIN_TAKEOVER_INDEX_H_

#include <cstddef>
#include <cstdint>  // The hash tables of Abseil 20220623 lack this include.
#include <span>
#include <string>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "holdfast/verdict.h"
#include "lock/admin/lock_key.h"

namespace holdfast::admin {

class TakeoverIndex {
 public:
  // Records the holders of the lock `name`.
  void AddHolders(const std::string& name, std::span<const LockKey> keys);

  // Sets `takeover_of` in the takeover locks among `locks`. Removes those whose lock is not known
  // yet, until TakeHeldBack().
  void NameOrHoldBack(std::vector<LockVerdict>& locks);
  std::vector<LockVerdict> TakeHeldBack();

  bool holds_locks_back() const { return !held_back_.empty(); }
  // Whether some lock that is held back still has no `takeover_of`.
  bool lacks_names() const { return unnamed_count_ > 0; }
  // Whether some holder was not recorded, for lack of room.
  bool has_overflowed() const { return has_overflowed_; }

 private:
  // These bound the memory of a listing, to about 2 MB and 5 MB.
  static constexpr std::size_t kMaxRecordedHolders = 10'000;
  static constexpr std::size_t kMaxHeldBack = 10'000;

  void AddHolder(const std::string& name, const std::string& nonce);

  // Both maps are by the name of the takeover lock.
  absl::flat_hash_map<std::string, std::string> lock_names_;
  absl::flat_hash_map<std::string, LockVerdict> held_back_;
  std::size_t unnamed_count_ = 0;
  bool has_overflowed_ = false;
};

}  // namespace holdfast::admin

#endif  // HOLDFAST_LOCK_ADMIN_TAKEOVER_INDEX_H_

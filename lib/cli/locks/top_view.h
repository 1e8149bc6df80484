// What `holdfast top` shows.
#ifndef HOLDFAST_CLI_LOCKS_TOP_VIEW_H_
#define HOLDFAST_CLI_LOCKS_TOP_VIEW_H_

#include <cstddef>
#include <string>
#include <vector>

#include "cli/admin_client.h"
#include "nlohmann/json.hpp"

namespace holdfast::cli {

// The oldest locks, and how many there are.
class OldestLocks {
 public:
  void Add(const std::vector<LockVerdict>& locks);

  // Must be called after the last lock was added. Locks of which nobody knows the age come last.
  void Sort();

  const std::vector<LockVerdict>& locks() const { return locks_; }
  std::size_t held() const { return held_; }
  std::size_t others() const { return others_; }

 private:
  std::vector<LockVerdict> locks_;
  std::size_t held_ = 0;
  std::size_t others_ = 0;
};

// Returns the head and a table of locks, in at most `height` lines.
std::vector<std::string> TopLines(const AdminClient& admin, const OldestLocks& oldest,
                                  std::size_t height);

nlohmann::ordered_json TopAsJson(const AdminClient& admin, const OldestLocks& oldest);

}  // namespace holdfast::cli

#endif  // HOLDFAST_CLI_LOCKS_TOP_VIEW_H_

// The calls of GetOrCompute that wait with `share_errors`.
#ifndef HOLDFAST_CACHE_ERROR_LISTENERS_H_
#define HOLDFAST_CACHE_ERROR_LISTENERS_H_

#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::detail {

// Thread-safe.
class ErrorListeners {
 public:
  using Listener = std::function<void(const absl::Status&)>;
  using Entry = std::multimap<std::string, Listener>::iterator;

  Entry Add(const std::string& key, Listener listener) {
    const MutexLock lock(mutex_);
    return listeners_.emplace(key, std::move(listener));
  }

  void Remove(Entry entry) {
    const MutexLock lock(mutex_);
    listeners_.erase(entry);
  }

  // Returns copies, so a listener may still be called after its removal.
  std::vector<Listener> Of(const std::string& key) {
    const MutexLock lock(mutex_);
    std::vector<Listener> found;
    const auto [first, end] = listeners_.equal_range(key);
    for (auto entry = first; entry != end; ++entry) found.push_back(entry->second);
    return found;
  }

 private:
  CheckedMutex mutex_;
  std::multimap<std::string, Listener> listeners_ ABSL_GUARDED_BY(mutex_);
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_CACHE_ERROR_LISTENERS_H_

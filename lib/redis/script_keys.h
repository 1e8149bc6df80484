// Notices when a command follows a running script on one of its keys.
#ifndef HOLDFAST_REDIS_SCRIPT_KEYS_H_
#define HOLDFAST_REDIS_SCRIPT_KEYS_H_

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string_view>
#include <vector>

#include "absl/container/flat_hash_map.h"
#include "holdfast/script.h"
#include "redis/core/cluster/command_table.h"
#include "redis/core/slots.h"
#include "redis/wire/router.h"

namespace holdfast::detail {

// A script that is sent again after such a command would undo that command's effect.
class ScriptKeys {
 public:
  using RunId = const void*;

  // With `counts_slots`, all keys of a slot count as one.
  explicit ScriptKeys(bool counts_slots) : counts_slots_(counts_slots) {}

  // Call this for each request of the client.
  void OnRequest(const wire::Request& request) {
    if (last_runs_.empty()) return;
    for (const Command& command : request.commands) {
      for (const std::string_view key : core::KeysOf(command.words())) {
        last_runs_.erase(IdOf(key));
      }
    }
  }

  // Call this after OnRequest() for the run's own request.
  void Begin(RunId run, const Arguments& keys) {
    for (const std::string_view key : keys.words()) last_runs_[IdOf(key)] = run;
  }

  // Returns whether the run is still the last command on all its keys.
  bool End(RunId run, const Arguments& keys) {
    const auto is_last = [this, run](std::string_view key) {
      const auto found = last_runs_.find(IdOf(key));
      return found != last_runs_.end() && found->second == run;
    };
    const std::vector<std::string_view> words = keys.words();
    const bool is_last_on_all = std::ranges::all_of(words, is_last);
    for (const std::string_view key : words) {
      if (is_last(key)) last_runs_.erase(IdOf(key));
    }
    return is_last_on_all;
  }

 private:
  std::size_t IdOf(std::string_view key) const {
    return counts_slots_ ? core::SlotOf(key) : std::hash<std::string_view>()(key);
  }

  const bool counts_slots_;
  absl::flat_hash_map<std::size_t, RunId> last_runs_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_REDIS_SCRIPT_KEYS_H_

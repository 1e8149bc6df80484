// The servers that a load runs against.
#ifndef HOLDFAST_BENCH_LOAD_SETUP_H_
#define HOLDFAST_BENCH_LOAD_SETUP_H_

#include <chrono>
#include <string>
#include <string_view>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/options.h"

namespace holdfast::bench {

// What the callers of a library client do.
enum class Habit {
  kSameNames,  // Each caller has one name, and would not wait for it.
  kFresh,      // Each call has a new name, and would wait for it.
  kWaited,     // As kFresh, but the client has waited for a lock before.
  kService,    // As kWaited, but one call in 32 competes with other clients for a few names.
};

struct Setup {
  std::vector<std::string> urls;
  bool fencing = true;
  bool cluster = false;  // The urls are nodes of one cluster, whose seats vote.
  // Use a longer timeout than the default, so that a server short of CPU time does not fail the
  // run.
  bool patient = true;
  bool busy_poll = true;
  PauseForPollers pause_for_pollers = PauseForPollers::kAuto;
  Habit habit = Habit::kSameNames;

  bool has_waited() const { return habit == Habit::kWaited || habit == Habit::kService; }
};

// The same configuration for all, also where a node is behind a proxy.
ClientOptions OptionsFor(const Setup& setup);

// The name of a free lock. The contestants take turns, so they all use the same names.
std::string NameOf(int number);

// Sets `name` to that of this process's next call, unless callers keep their names.
void NextName(Habit habit, std::string& name);

// The options of a call for such a name.
AcquireOptions AcquireOptionsFor(Habit habit);

// A lock that this process holds and waits for, before it is measured. The call with these options
// times out, and is repeated until it has had a position in the queue.
std::string NameToWaitFor();
inline constexpr AcquireOptions kShortWait = {.wait = std::chrono::milliseconds(100)};
bool HasQueued(const absl::Status& status);

// URL,URL,…
std::vector<std::string> SplitUrls(std::string_view urls);

// Returns the port of redis://127.0.0.1:PORT.
int PortOf(const std::string& url);

// A blocking connection to a port of this machine.
int ConnectTo(int port);

}  // namespace holdfast::bench

#endif  // HOLDFAST_BENCH_LOAD_SETUP_H_

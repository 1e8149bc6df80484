// Where a Sentinel group is simulated: its settings, and hosts that freeze and are cut off.
#ifndef HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_
#define HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <string>
#include <utility>

#include "sim/findings.h"
#include "sim/happenings.h"
#include "sim/locks/checks/beliefs.h"
#include "sim/locks/eviction.h"
#include "sim/trace.h"
#include "sim/world.h"

namespace holdfast::core::sentinel_sim {

using std::chrono::seconds;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

using Action = std::function<void()>;

struct Settings {
  int servers = 3;
  int absent = 0;            // The last servers are down at first.
  int unknown = 0;           // The Sentinels have not heard of the last servers.
  int min_replicas = 1;      // W
  seconds max_lag{1};        // L
  bool shows_config = true;  // Clients may use CONFIG GET.
  milliseconds down_after{0};
  milliseconds max_ttl{0};
  milliseconds timeout{0};  // Of the clients, for connections and commands.
  Policy policy = Policy::kNoEviction;
  int eviction_percent = 0;  // The chance of each lock and counter to go after a script.

  milliseconds overlap() const { return (shows_config && max_lag > 0s ? max_lag : 10s) + 2s; }
};

// Two hosts reach each other if they have a side in common.
enum Side { kMain = 1, kCutOff = 2, kBothSides = kMain | kCutOff };

struct Host {
  std::string name = {};
  nanoseconds latency{0};  // Constant, so that messages between two hosts keep their order.
  Side side = kMain;
  bool frozen = false;
  std::deque<Action> inbox = {};  // What came while the host was frozen.

  bool Reaches(const Host& other) const { return (side & other.side) != 0; }
  void Do(Action action) { frozen ? inbox.push_back(std::move(action)) : action(); }
  void Resume() {
    frozen = false;
    for (Action& action : std::exchange(inbox, {})) Do(std::move(action));
  }
};

// What all parts of one run share.
struct Site {
  Site(std::uint64_t seed, Happenings& counts, std::FILE* file)
      : world(seed), eviction_random(~seed), trace(world, file), happenings(counts) {}

  TimePoint now() const { return world.now(); }
  // All wall clocks agree, because over a fail-over fences are only as good as the clocks.
  std::int64_t UnixUs() const {
    return 1'700'000'000'000'000 + now().time_since_epoch().count() / 1000;
  }
  nanoseconds UpTo(nanoseconds longest) { return random.Between(0ms, longest); }
  Host NewHost(std::string name) { return {std::move(name), UpTo(4ms)}; }

  void After(Host& host, nanoseconds pause, Action action) {
    world.After(pause, [&host, action = std::move(action)] { host.Do(action); });
  }
  // A cut loses the message without any error.
  void Send(const Host& from, Host& to, Action action) {
    if (from.Reaches(to)) After(to, from.latency + to.latency, std::move(action));
  }
  void Say(const std::string& who, const std::string& what) {
    if (trace.on()) trace.Say(who, what);
  }

  World world;
  Random& random = world.random();
  Random eviction_random;
  Trace trace;
  Happenings& happenings;
  Settings settings;
  Findings findings{world};
  Beliefs beliefs;
  std::map<std::string, std::int64_t> fences;  // The latest fence of each name.
};

}  // namespace holdfast::core::sentinel_sim

#endif  // HOLDFAST_TESTS_SIM_SENTINEL_SITE_H_

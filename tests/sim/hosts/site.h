// Hosts that freeze and are cut off. The simulations of Sentinel groups and of the replica watch
// run the product's NodeConnection on them.
#ifndef HOLDFAST_TESTS_SIM_HOSTS_SITE_H_
#define HOLDFAST_TESTS_SIM_HOSTS_SITE_H_

#include <chrono>
#include <deque>
#include <functional>
#include <string>
#include <utility>

#include "base/assert.h"
#include "sim/findings.h"
#include "sim/happenings.h"
#include "sim/locks/checks/beliefs.h"
#include "sim/locks/run.h"
#include "sim/trace.h"
#include "sim/world.h"

namespace holdfast::core::host_sim {

using std::chrono::seconds;
using std::chrono_literals::operator""ms;
using std::chrono_literals::operator""s;

using Action = std::function<void()>;

// Two hosts reach each other if they have a side in common.
enum Side { kNowhere = 0, kMain = 1, kCutOff = 2, kBothSides = kMain | kCutOff };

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
struct BasicSite {
  BasicSite(std::uint64_t seed, Happenings& counts, std::FILE* file)
      : world(seed), trace(world, file), happenings(counts) {}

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
  void Repeat(Host& host, nanoseconds first, nanoseconds period, const Action& action) {
    After(host, first, [this, &host, period, action] {
      action();
      Repeat(host, period, period, action);
    });
  }
  // A cut loses the message without any error.
  void Send(const Host& from, Host& to, Action action) {
    if (from.Reaches(to)) After(to, from.latency + to.latency, std::move(action));
  }
  void Say(const std::string& who, const std::string& what) {
    if (trace.on()) trace.Say(who, what);
  }

  // The next functions let time pass, so only a scene may call them.
  void Wait(nanoseconds pause) { world.RunUntil(now() + pause); }
  void Await(const std::string& what, nanoseconds longest, const std::function<bool()>& condition) {
    const TimePoint end = now() + longest;
    while (findings.empty() && !condition()) {
      if (now() > end) findings.Add(Checker::kLiveness, "waited in vain for " + what);
      Wait(20ms);
    }
  }
  Outcome Play(const std::string& name, const Action& scene) {
    ++happenings.runs;
    Say("scene", name);
    try {
      scene();
    } catch (const BrokenInvariant& broken) {
      findings.Add(Checker::kAssertions, std::string("not true: ") + broken.what());
    }
    if (findings.empty()) return {};
    return {std::string(NameOf(findings.checker())), findings.text() + " (" + name + ")"};
  }

  World world;
  Random& random = world.random();
  Trace trace;
  Happenings& happenings;
  Findings findings{world};
  Beliefs beliefs;
};

}  // namespace holdfast::core::host_sim

#endif  // HOLDFAST_TESTS_SIM_HOSTS_SITE_H_

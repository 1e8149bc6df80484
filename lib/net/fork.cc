#include "net/fork.h"

#include <pthread.h>

#include <array>
#include <chrono>
#include <thread>

namespace holdfast::net {
namespace {

constexpr std::chrono::milliseconds kForkAwaitsLookup{500};
constexpr std::chrono::seconds kForkAwaitsWork{5};
// Another fork handler may wait for a mutex of the application that the waiting thread holds.
constexpr std::chrono::seconds kGuardAwaitsFork{10};

// There is no mutex, because the child must be able to reset a gate in any state.
struct ForkGate {
  std::atomic<int> inside = 0;   // Threads with a guard.
  std::atomic<int> waiting = 0;  // Threads that wait for the end of a fork.
  std::atomic<int> forks = 0;
};

constinit std::array<ForkGate, 2> fork_gates;
constinit std::atomic<core::TimePoint> last_lookup{core::kLongAgo};
constinit std::atomic<int> fork_generation = 0;
constinit std::atomic<bool> fork_overran = false;
constinit thread_local std::array<int, 2> fork_guards = {};
constinit thread_local bool fork_gave_up = false;

bool AwaitAtMost(const std::atomic<int>& count, int most, core::TimePoint deadline) {
  while (count > most) {
    if (Now() >= deadline) return false;
    std::this_thread::sleep_for(std::chrono::microseconds(100));
  }
  return true;
}

bool CloseForkGate(ForkGuard::Kind kind, core::TimePoint deadline) {
  ForkGate& gate = fork_gates[kind];
  AwaitAtMost(gate.waiting, 0, deadline);  // Otherwise a series of forks would starve them.
  ++gate.forks;
  // The forking thread passes the gate, in other fork handlers. A signal handler may fork in a
  // guard.
  const int own = fork_guards[kind]++ > 0 ? 1 : 0;
  return AwaitAtMost(gate.inside, own, deadline);
}

// Look-ups come first, so that TLS connections go on during the wait for a slow one.
void BeforeFork() {
  CloseForkGate(ForkGuard::kLookup, last_lookup.load() + kForkAwaitsLookup);
  // A look-up may have begun just before the gate closed.
  AwaitAtMost(fork_gates[ForkGuard::kLookup].inside, 0, last_lookup.load() + kForkAwaitsLookup);
  fork_gave_up = !CloseForkGate(ForkGuard::kWork, Now() + kForkAwaitsWork);
}

void AfterForkInParent() {
  for (const auto kind : {ForkGuard::kLookup, ForkGuard::kWork}) {
    --fork_guards[kind];
    --fork_gates[kind].forks;
  }
}

void AfterForkInChild() {
  ++fork_generation;
  if (fork_gave_up) fork_overran = true;
  for (const auto kind : {ForkGuard::kLookup, ForkGuard::kWork}) {
    fork_gates[kind].inside = --fork_guards[kind] > 0 ? 1 : 0;
    fork_gates[kind].waiting = 0;
    fork_gates[kind].forks = 0;
  }
}

// Runs before the constructors of the application's statics, which may create clients.
[[gnu::constructor(101)]] void RegisterForkHandlers() {
  pthread_atfork(&BeforeFork, &AfterForkInParent, &AfterForkInChild);
}

}  // namespace

int ForkGeneration() { return fork_generation.load(std::memory_order_relaxed); }

ForkGuard::ForkGuard(Kind kind) : kind_(kind) {
  if (fork_guards[kind]++ > 0) return;
  ForkGate& gate = fork_gates[kind];
  const auto enter = [&] {
    if (kind == kLookup) last_lookup = Now();
    ++gate.inside;
    return gate.forks == 0;
  };
  if (enter()) return;
  const core::TimePoint deadline = Now() + kGuardAwaitsFork;
  ++gate.waiting;
  do {
    --gate.inside;
    AwaitAtMost(gate.forks, 0, deadline);
  } while (!enter() && Now() < deadline);
  --gate.waiting;
}

ForkGuard::~ForkGuard() {
  if (--fork_guards[kind_] == 0) --fork_gates[kind_].inside;
}

bool ForkGuard::WasOverrun() { return fork_overran; }

}  // namespace holdfast::net

#include "load/busy_lock.h"

#include <future>
#include <memory>
#include <vector>

#include "holdfast/sync/atomize.h"
#include "load/die.h"
#include "shared_grant.h"

namespace holdfast::bench {

BusyLock::BusyLock(const Setup& setup, Calls calls) {
  constexpr const char* kBusyName = "contended";
  const absl::StatusOr<BlockingClient> client = BlockingClient::Create(OptionsFor(setup));
  MustBeOk(client.status());
  MustBeOk(client->Inspect(kBusyName).status());
  if (calls == Calls::kAtomize) {
    const auto call = [](const Held& held, const Section& section) { section(held); };
    run_under_lock_ = Atomize(*client, {.channel = kBusyName}, call);
  } else {
    const auto grant = std::make_shared<SharedGrant>(*client, kBusyName);
    run_under_lock_ = [grant](const Section& section) { return grant->Run(section); };
  }
}

Contention BusyLock::Compete(int threads, Clock::time_point end,
                             std::chrono::microseconds hold) const {
  std::vector<std::future<Contention>> running;
  running.reserve(static_cast<std::size_t>(threads));
  for (int i = 0; i < threads; ++i) {
    running.push_back(std::async(std::launch::async, &BusyLock::RunSections, this, end, hold));
  }
  Contention all;
  for (std::future<Contention>& thread : running) {
    const Contention own = thread.get();
    all.holds.insert(all.holds.end(), own.holds.begin(), own.holds.end());
    all.failed += own.failed;
  }
  return all;
}

Contention BusyLock::RunSections(Clock::time_point end, std::chrono::microseconds hold) const {
  Contention contention;
  for (Clock::time_point asked = Clock::now(); asked < end; asked = Clock::now()) {
    const absl::Status status = run_under_lock_([&](const Held& /*held*/) {
      const Clock::time_point acquired = Clock::now();
      while (Clock::now() < acquired + hold) continue;
      contention.holds.push_back({.asked = asked, .acquired = acquired, .released = Clock::now()});
    });
    if (!status.ok()) ++contention.failed;
  }
  return contention;
}

}  // namespace holdfast::bench

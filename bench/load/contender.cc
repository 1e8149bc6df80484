#include "load/contender.h"

#include <random>
#include <string>
#include <thread>

#include "load/die.h"

namespace holdfast::bench {
namespace {

constexpr const char* kName = "contended";

// Other contenders get the lock this long after a holder dies.
constexpr std::chrono::seconds kTtl{2};

// A call that began before the end may wait this much longer.
constexpr std::chrono::seconds kLastWait{2};

BlockingClient MakeClient(const Setup& setup) {
  absl::StatusOr<BlockingClient> client = BlockingClient::Create(OptionsFor(setup));
  MustBeOk(client.status());
  MustBeOk(client->Inspect(kName).status());
  return *std::move(client);
}

}  // namespace

Contender::Contender(const Setup& setup, const AcquireOptions& options)
    : client_(MakeClient(setup)), options_(options) {
  options_.ttl = kTtl;
}

Contention Contender::Contend(Clock::time_point end, std::chrono::microseconds hold, int names) {
  Contention contention;
  std::minstd_rand random(std::random_device{}());
  for (Clock::time_point now = Clock::now(); now < end; now = Clock::now()) {
    options_.wait = std::chrono::ceil<std::chrono::milliseconds>(end - now) + kLastWait;
    const int number = static_cast<int>(random() % names);
    const std::string name = names == 1 ? kName : NameOf(number);
    absl::StatusOr<BlockingLock> lock = client_.Acquire(name, options_);
    if (!lock.ok()) {
      ++contention.failed;
      continue;
    }
    const Clock::time_point acquired = Clock::now();
    std::this_thread::sleep_for(hold);
    contention.holds.push_back({now, acquired, Clock::now(), lock->slot(), number});
    MustBeOk(lock->Release());
  }
  return contention;
}

}  // namespace holdfast::bench

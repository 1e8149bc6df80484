// What `holdfast run` runs in a chaos run: while it lives, it has the lock, or so it was promised.
//
//   chaos holder LEDGER STORE NAME WORKER ASKED MILLISECONDS
#include "chaos/suite.h"

namespace holdfast::testing {
namespace {

// This process knows nothing of its lease, so `holdfast run` must end it in time.
int HoldOn(Ledger& ledger, Store& store, Hold hold, int milliseconds) {
  hold.from = BootTime();
  hold.until = hold.from;
  std::int64_t& until = ledger.Begin(hold).until;
  const std::int64_t end = hold.from + milliseconds * std::int64_t{1'000'000};
  const std::int64_t seen = ledger.counter(hold.name).value;
  while (BootTime() < end && !ledger.over()) {
    until = BootTime();
    Yield();
  }
  ledger.counter(hold.name).Raise(seen);
  const auto holds = [&] {
    until = BootTime();
    return true;
  };
  return holds() && store.Put(hold, holds, ledger) ? EXIT_SUCCESS : EXIT_FAILURE;
}

}  // namespace

int RunHolder(int argc, char** argv) {
  if (argc != 7) return kWrongUsage;
  const char* fence = getenv("HOLDFAST_FENCE");
  if (fence == nullptr) return EXIT_FAILURE;
  Ledger ledger{std::string(argv[1])};
  Store store(argv[2]);
  return HoldOn(ledger, store,
                {.name = atoi(argv[3]),
                 .worker = atoi(argv[4]),
                 .fence = strtoull(fence, nullptr, 10),
                 .asked = strtoll(argv[5], nullptr, 10)},
                atoi(argv[6]));
}

}  // namespace holdfast::testing

// A plugin that takes a lock on the servers of HOLDFAST_NODES, and destroys its client.
#include <holdfast/sync.h>

extern "C" int Work() {
  const auto client = holdfast::BlockingClient::Create(holdfast::ConfigFromEnvironment()->locks);
  const auto work = [](const holdfast::Held& held) { return held.lost().stop_requested(); };
  const holdfast::AtomizeOptions options = {.channel = "plugin", .wait = std::chrono::minutes(1)};
  return holdfast::Atomize(client.value(), options, work)().ok() ? 0 : 1;
}

// Takes a lock on the servers in HOLDFAST_NODES, works for a moment, and releases the lock. Start
// it twice at the same time: the second process waits for the first.
#include <holdfast/sync.h>

#include <chrono>
#include <iostream>
#include <thread>

#include "server_log.h"

using namespace std::chrono_literals;

absl::Status WorkUnderTheLock() {
  const auto config = holdfast::ConfigFromEnvironment();
  if (!config.ok()) return config.status();
  const auto client = holdfast::BlockingClient::Create(WithServerLog(config->locks));
  if (!client.ok()) return client.status();

  // The wait also covers the 30 s before new servers grant their first lock.
  auto lock = client->Acquire("order:42", {.wait = 1min, .auto_extend = true});
  if (!lock.ok()) return lock.status();
  std::cout << "locked, with the fencing token " << lock->fence() << std::endl;
  std::this_thread::sleep_for(500ms);
  return lock->Release();  // Fails if the lock was lost meanwhile.
}

int main() {
  const absl::Status status = WorkUnderTheLock();
  if (!status.ok()) std::cerr << status.message() << "\n";
  return status.ok() ? 0 : 1;
}

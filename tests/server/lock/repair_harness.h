// What the tests of repairs on real servers have in common.
#ifndef HOLDFAST_TESTS_SERVER_LOCK_REPAIR_HARNESS_H_
#define HOLDFAST_TESTS_SERVER_LOCK_REPAIR_HARNESS_H_

#include "support/clients.h"

namespace holdfast::testing::repair_harness {

inline Stats StatsOf(const BlockingClient& client) { return client.GetStats().value(); }

inline bool HasSpare(const BlockingClient& client) {
  return StatsOf(client).held_without_spare == 0;
}

// Lets new servers vote. The other clients must not have `new_installation`, or a restarted server
// would skip its quarantine.
inline void Install(ClientOptions options) {
  options.new_installation = true;
  NewClient(options);
}

// The size of a test, which the environment `variable` overrides for a long run.
inline int SizeFrom(const char* variable, int usual) {
  const char* const text = std::getenv(variable);
  return text != nullptr && std::atoi(text) > 0 ? std::atoi(text) : usual;
}

}  // namespace holdfast::testing::repair_harness

#endif  // HOLDFAST_TESTS_SERVER_LOCK_REPAIR_HARNESS_H_

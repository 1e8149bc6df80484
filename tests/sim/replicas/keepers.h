// Scenes in which a client keeps a lock for longer than max_ttl, which it may do only if a crash
// would not end the lock (K9).
#ifndef HOLDFAST_TESTS_SIM_REPLICAS_KEEPERS_H_
#define HOLDFAST_TESTS_SIM_REPLICAS_KEEPERS_H_

#include <optional>
#include <string>
#include <vector>

#include "sim/replicas/stage.h"

namespace holdfast::core::replica_sim {

// A process that keeps one lock after another.
class Keeper final : public ServiceClient {
 public:
  Keeper(Site& site, Service& service) : ServiceClient(site, service, "keeper", kMain) {}

  // Starts a call for the lock `name`.
  void Keep(const std::string& name, milliseconds wait);
  // Waits for the result of that call.
  absl::Status Await();
  bool has_result() const { return result_.has_value(); }

 private:
  // Checks the servers at the moment of the call's success.
  void CheckKeptLock();
  // Returns for how much longer `server` has the call's lock.
  milliseconds TimeLeftOn(Server& server) const;

  std::vector<std::string> names_;
  AcquireOptions options_;
  std::optional<absl::Status> result_;
};

// Each public function but the constructor is a scene.
class Keepers {
 public:
  explicit Keepers(Stage& stage) : stage_(stage), site_(stage.site) {}

  // An operator changes the settings of a server without replicas, while the client stays
  // connected.
  void LoneServer();
  // First up to half of the replicas are away, and then more.
  void MissingReplicas();

 private:
  Keeper& StartKeeper();
  void Expect(bool is_true, const char* otherwise);

  Stage& stage_;
  Site& site_;
  std::optional<Keeper> keeper_;
};

}  // namespace holdfast::core::replica_sim

#endif  // HOLDFAST_TESTS_SIM_REPLICAS_KEEPERS_H_

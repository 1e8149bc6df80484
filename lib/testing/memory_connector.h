// Connects clients to in-memory nodes, and keeps track of these clients and their locks.
#ifndef HOLDFAST_TESTING_MEMORY_CONNECTOR_H_
#define HOLDFAST_TESTING_MEMORY_CONNECTOR_H_

#include <map>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "absl/status/status.h"
#include "holdfast/detail/checked_mutex.h"
#include "lock/connector.h"
#include "net/clock.h"
#include "testing/memory_network.h"

namespace holdfast::detail {

// All functions may be called from any thread.
class MemoryConnector final : public Connector {
 public:
  static std::shared_ptr<MemoryConnector> Make(int nodes);

  std::vector<std::string> urls() const;

  // Changes the nodes from `first` to before `end`, and waits until the clients that have their own
  // thread have noticed.
  absl::Status SetReachable(int first, int end, bool reachable);
  // Returns the terms of the locks that were acquired under `key`, and still exist.
  std::vector<std::shared_ptr<LeaseTerm>> TermsOf(const std::string& key);

  absl::StatusOr<net::UniqueFd> Connect(const Endpoint& node) override;
  void OnClient(const std::shared_ptr<ClientHandle>& client, bool has_thread) override;
  void OnLock(const std::string& key_prefix, std::span<const std::string> names,
              const std::shared_ptr<LeaseTerm>& term) override;

 private:
  // The values say whether a client has its own thread.
  using Clients = std::map<std::weak_ptr<ClientHandle>, bool, std::owner_less<>>;

  explicit MemoryConnector(int nodes);
  bool forked() const { return fork_generation_ != net::ForkGeneration(); }

  const int fork_generation_ = net::ForkGeneration();
  std::vector<Endpoint> nodes_;  // Their paths are only names.
  MemoryNetwork network_;

  CheckedMutex mutex_;
  Clients clients_ ABSL_GUARDED_BY(mutex_);
  std::multimap<std::string, std::weak_ptr<LeaseTerm>> terms_ ABSL_GUARDED_BY(mutex_);  // By key.
  // At this size, the terms of destroyed locks are removed.
  std::size_t terms_to_sweep_ ABSL_GUARDED_BY(mutex_) = 0;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_TESTING_MEMORY_CONNECTOR_H_

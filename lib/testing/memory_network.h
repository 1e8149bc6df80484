// Serves in-memory nodes through socket pairs, on a thread of its own.
#ifndef HOLDFAST_TESTING_MEMORY_NETWORK_H_
#define HOLDFAST_TESTING_MEMORY_NETWORK_H_

#include <asio/executor_work_guard.hpp>
#include <asio/io_context.hpp>
#include <deque>
#include <memory>
#include <set>
#include <thread>

#include "absl/status/statusor.h"
#include "net/system.h"
#include "testing/memory_node.h"

namespace holdfast::detail {

// All functions may be called from any thread. They wait for the network's thread, which never
// blocks.
class MemoryNetwork {
 public:
  explicit MemoryNetwork(int nodes);
  ~MemoryNetwork();
  MemoryNetwork(const MemoryNetwork&) = delete;
  MemoryNetwork& operator=(const MemoryNetwork&) = delete;

  // Returns the client's end of a new connection.
  absl::StatusOr<net::UniqueFd> Connect(int node);
  // An unreachable node closes its connections, and refuses new ones.
  void SetReachable(int node, bool reachable);

 private:
  class Session;
  struct Host {
    explicit Host(int id) : node(id) {}

    MemoryNode node;
    std::set<Session*> sessions;
    bool reachable = true;
  };

  template <class Function>
  auto OnThread(Function function);

  std::deque<Host> hosts_;  // Declared before io_, whose handlers own the sessions.
  asio::io_context io_;
  asio::executor_work_guard<asio::io_context::executor_type> work_{io_.get_executor()};
  std::thread thread_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_TESTING_MEMORY_NETWORK_H_

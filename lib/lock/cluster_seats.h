// Finds the server of each seat in a Redis Cluster.
//
// A seat is a fixed hash slot that votes on locks like a node. Its server is whichever master owns
// the slot at present. A connection asks its locator for that address each time before it connects.
#ifndef HOLDFAST_LOCK_CLUSTER_SEATS_H_
#define HOLDFAST_LOCK_CLUSTER_SEATS_H_

#include <asio/any_io_executor.hpp>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "holdfast/endpoint.h"
#include "holdfast/node_filter.h"
#include "redis/cluster/endpoints.h"
#include "redis/cluster/topology_reader.h"
#include "redis/core/locator.h"
#include "redis/wire/link.h"

namespace holdfast::detail {

// Makes the locators for the seats of one cluster. The object must be created by std::make_shared,
// and its locators keep it alive. Use it and its locators only on the strand `executor`.
class ClusterSeats final : public std::enable_shared_from_this<ClusterSeats> {
 public:
  struct Options {
    // The servers that `ClientOptions::clusters` lists for this cluster. At least one.
    std::vector<Endpoint> roots = {};
    // How to connect for reading the topology. The same options as for the seats' connections.
    wire::LinkOptions link = {};
    std::string client_name = {};  // If empty, the connections get no name.
    NodeFilter filter = {};        // If empty, all masters may be used.
    // The zone of each server, by "host:port". It is passed to `filter`.
    std::map<std::string, std::string> zones = {};
    core::milliseconds max_ttl{0};
    core::milliseconds node_timeout{0};  // As `ClientOptions::cluster_node_timeout`.
    std::shared_ptr<ClusterHints> hints = std::make_shared<ClusterHints>();
    // Is called when the client has moved to another cluster, which it has found at `root`.
    std::function<void(const std::string& root)> on_replaced = {};
  };

  ClusterSeats(const asio::any_io_executor& executor, const Options& options);

  // Returns a new locator for the seat with this hash tag, such as "{fjl}".
  std::shared_ptr<core::Locator> LocatorFor(const std::string& tag);

  // Fails all pending lookups of the locators with the error that the client was closed. Their
  // callbacks run inside this call.
  void Stop();

 private:
  class SeatLocator;

  void SetReplacementWait(core::milliseconds reported_node_timeout);
  bool PassesFilter(int master) const;

  const NodeFilter filter_;
  const std::map<std::string, std::string> zones_;
  const std::shared_ptr<wire::LoginSource> logins_;  // Null if the URLs have the login.
  const std::shared_ptr<ClusterHints> hints_;
  const core::milliseconds max_ttl_;
  const core::milliseconds configured_node_timeout_;
  const std::shared_ptr<std::vector<std::uint16_t>> seat_slots_;  // Shared with the reader.
  const std::shared_ptr<cluster::ClusterEndpoints> endpoints_;
  const std::shared_ptr<core::KnownCluster> known_ = std::make_shared<core::KnownCluster>();
  const std::shared_ptr<cluster::TopologyReader> reader_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CLUSTER_SEATS_H_

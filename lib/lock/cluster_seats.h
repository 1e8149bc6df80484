// Finds the master that owns the slot of each seat in a cluster.
#ifndef HOLDFAST_LOCK_CLUSTER_SEATS_H_
#define HOLDFAST_LOCK_CLUSTER_SEATS_H_

#include <asio/any_io_executor.hpp>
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

// There is one object for each cluster. It must be created by std::make_shared, and its locators
// keep it alive. The object and its locators are for one strand, `executor`.
class ClusterSeats final : public std::enable_shared_from_this<ClusterSeats> {
 public:
  struct Options {
    std::vector<Endpoint> roots = {};               // At least one; see ClientOptions::clusters.
    wire::LinkOptions link = {};                    // As for the connections of the seats.
    std::string client_name = {};                   // Empty: none.
    NodeFilter filter = {};                         // Empty: all masters may be used.
    std::map<std::string, std::string> zones = {};  // For the filter, by host:port.
  };

  ClusterSeats(const asio::any_io_executor& executor, const Options& options);

  // Returns a new locator for the seat with this hash tag, such as "{fjl}".
  std::shared_ptr<core::Locator> LocatorFor(const std::string& tag);

  // Ends all searches with the error that the client was closed. Their callbacks run inside this
  // call.
  void Stop();

 private:
  class SeatLocator;

  bool MayUse(int master) const;

  const NodeFilter filter_;
  const std::map<std::string, std::string> zones_;
  const std::shared_ptr<cluster::ClusterEndpoints> endpoints_;
  const std::shared_ptr<cluster::TopologyReader> reader_;
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_LOCK_CLUSTER_SEATS_H_

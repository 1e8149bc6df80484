// The filter for the servers that a client's locks may use.
#ifndef HOLDFAST_NODE_FILTER_H_
#define HOLDFAST_NODE_FILTER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "holdfast/detail/standard.h"

namespace holdfast {

// The slots from `first` to `last`, both included.
struct SlotInterval {
  std::uint16_t first = 0;
  std::uint16_t last = 0;

  friend bool operator==(const SlotInterval&, const SlotInterval&) = default;
};

// A server, as a node filter sees it. For an independent server, only `address`, `host`, `port` and
// `zone` are set, because the filter is called before the client connects.
struct NodeInfo {
  std::string address = {};  // host:port, or unix:/path
  std::string host = {};     // Empty for a unix socket.
  std::uint16_t port = 0;
  std::string zone = {};  // From `ClientOptions::zones`; empty if `address` is not there.

  // Only for the masters of a cluster, as the cluster reports them.
  std::string id = {};
  std::string role = {};     // "master"
#pragma push_macro("slots")  // Qt defines it.
#undef slots
  std::vector<SlotInterval> slots = {};
#pragma pop_macro("slots")
};

// Returns true for a server that may be used. A filter must not throw, block, or call the client.
// Limits: on a cluster, a filter leaves fewer seats to spare in a failover
//   (docs/advanced/cluster.md, Excluding servers).
// Threads: the filter is called for independent servers inside `Client::Create`, and for masters of
//   a cluster on the client's strand, about once per second and seat. Clients that share a filter
//   may call it at the same time.
using NodeFilter = std::function<bool(const NodeInfo&)>;

}  // namespace holdfast

#endif  // HOLDFAST_NODE_FILTER_H_

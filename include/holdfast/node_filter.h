// The filter for the servers that a client's locks may use.
#ifndef HOLDFAST_NODE_FILTER_H_
#define HOLDFAST_NODE_FILTER_H_

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "holdfast/detail/standard.h"

namespace holdfast {

// A range of hash slots of a Redis Cluster, from `first` to `last` inclusive.
struct SlotInterval {
  std::uint16_t first = 0;  // The lowest hash slot in the range.
  std::uint16_t last = 0;   // The highest hash slot in the range, at most 16383.

  // Returns whether both ranges have the same first and last slot.
  friend bool operator==(const SlotInterval&, const SlotInterval&) = default;
};

// The description of a server that is passed to `ClientOptions::node_filter`, the function that
// decides whether the client may use that server for locks. For a server that is not part of a
// cluster, only `address`, `host`, `port` and `zone` are set, because the filter is called before
// the client connects.
//
// Qt defines `slots` as a macro. You can include this header after Qt's headers, but to use the
// member `slots` in such a file, define QT_NO_KEYWORDS.
struct NodeInfo {
  // The server's address, as `host:port` or `unix:/path`.
  std::string address = {};

  // The server's host name or IP address, or empty for a Unix socket.
  std::string host = {};

  // The server's TCP port.
  std::uint16_t port = 0;

  // The zone, such as a data center, that you have assigned to this server in
  // `ClientOptions::zones`, or empty if `address` is not listed there.
  std::string zone = {};

  // The node ID that a cluster reports for this master, or empty for an independent server.
  std::string id = {};

  // Always "master" for a server of a cluster, because the filter is not called for replicas. It is
  // empty for a server that is not part of a cluster.
  std::string role = {};
#pragma push_macro("slots")  // Qt defines it.
#undef slots
  std::vector<SlotInterval> slots = {};  // The hash slots that this master of a cluster owns.
#pragma pop_macro("slots")
};

// A function that returns true for each server that the client may use for locks. It must not
// throw, block, or call the client.
// Limits: on a cluster, excluding a master reduces fault tolerance. For example, if you exclude one
//   of three masters, the client cannot lock while either of the other two is down
//   (docs/advanced/cluster.md, Excluding servers).
// Threads: for independent servers, the filter is called inside `Client::Create`. For the masters
//   of a cluster, it is called on the client's Asio strand, about once per second for each hash
//   slot that stores locks (`ClientOptions::seats`). Clients that share a filter may call it at the
//   same time.
using NodeFilter = std::function<bool(const NodeInfo&)>;

}  // namespace holdfast

#endif  // HOLDFAST_NODE_FILTER_H_

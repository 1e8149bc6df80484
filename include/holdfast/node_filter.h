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

// A server, as a node filter sees it. For an independent server, only `address`, `host`, `port` and
// `zone` are set, because the filter is called before the client connects.
struct NodeInfo {
  // The server's address, as `host:port` or `unix:/path`.
  std::string address = {};

  // The server's host name or IP address, or empty for a Unix socket.
  std::string host = {};

  // The server's TCP port.
  std::uint16_t port = 0;

  // The server's zone from `ClientOptions::zones`, or empty if `address` is not listed there.
  std::string zone = {};

  // The node ID that a cluster reports for this master, or empty for an independent server.
  std::string id = {};

  // The server's role in its cluster, which is always "master", or empty for an independent server.
  std::string role = {};
#pragma push_macro("slots")  // Qt defines it.
#undef slots
  std::vector<SlotInterval> slots = {};  // The hash slots that this master of a cluster owns.
#pragma pop_macro("slots")
};

// A function that returns true for each server that the client may use for locks. It must not
// throw, block, or call the client.
// Limits: on a cluster, excluding a master reduces fault tolerance, because fewer of the masters
//   that remain may fail (docs/advanced/cluster.md, Excluding servers).
// Threads: for independent servers, the filter is called inside `Client::Create`. For the masters
//   of a cluster, it is called on the client's strand, about once per second for each seat
//   (`ClientOptions::seats`). Clients that share a filter may call it at the same time.
using NodeFilter = std::function<bool(const NodeInfo&)>;

}  // namespace holdfast

#endif  // HOLDFAST_NODE_FILTER_H_

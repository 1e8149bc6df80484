// A master with replicas that Redis Sentinel or Valkey Sentinel watches.
//
//   holdfast::SentinelGroup group = {
//       .name = "mymaster",
//       .sentinels = {"redis://a:26379", "redis://b:26379", "redis://c:26379"}};
//   auto client = holdfast::BlockingClient::Create({.sentinel_groups = {group}});
#ifndef HOLDFAST_SENTINEL_H_
#define HOLDFAST_SENTINEL_H_

#include <optional>
#include <string>
#include <vector>

#include "holdfast/credentials.h"
#include "holdfast/endpoint.h"
#include "holdfast/tls.h"

namespace holdfast {

// A master and its replicas, which the client finds through their Sentinels. The client connects to
// the master that a majority of `sentinels` reports. It asks them again every 2 s, and so follows a
// failover. Redis replicates asynchronously, so a failover can lose recent writes, including locks.
// A lock client stops using a master that no majority of the Sentinels has reported for 6 s, and so
// needs no particular settings on the servers (docs/advanced/servers.md, Sentinel).
struct SentinelGroup {
  // The master's name as given to `sentinel monitor`, in 1 to 256 printable ASCII characters
  // without spaces.
  std::string name = {};

  // The URLs of all Sentinels of the group, of which there may be 1 to 50. Include the port in each
  // URL, as in "redis://host:26379". The credentials and `rediss://` in a URL apply to the
  // Sentinel, not to the Redis servers.
  std::vector<std::string> sentinels = {};

  // The ACL user for the Redis servers (not the Sentinels), or empty for the default user.
  std::string username = {};

  // The password for the Redis servers (not the Sentinels), or empty if they need none.
  std::string password = {};

  // The number of the database to select on the master.
  int database = 0;

  // Whether connections to the Redis servers (not the Sentinels) use TLS. The certificates come
  // from the `tls` field of the client's options.
  bool tls = false;

  // A function that supplies changing credentials for the Redis servers. If it is empty, the client
  // uses the `credentials` function in its own options, or else `username` and `password`.
  CredentialsProvider credentials = {};

  // The TLS settings for Sentinels whose URL begins with `rediss://`. With nullopt, the `tls` field
  // of the client's options applies to the Sentinels too. Certificates here are an error if no
  // Sentinel uses TLS.
  std::optional<TlsOptions> sentinel_tls = {};

  // A function that supplies changing credentials for the Sentinels. Its argument is always the
  // first Sentinel in `sentinels`, and its result is used for all Sentinels. If it is empty, the
  // credentials in their URLs apply. The `credentials` function in the client's own options is
  // never used for Sentinels.
  CredentialsProvider sentinel_credentials = {};

  // A function that translates the master's address, for example if the master is behind NAT. It
  // gets the address that the Sentinels report, and returns an address that this client can reach.
  // If the function is empty, the client uses the reported address.
  NodeAddressMap node_address = {};
};

}  // namespace holdfast

#endif  // HOLDFAST_SENTINEL_H_

// Clients of real servers.
#ifndef HOLDFAST_TESTS_SUPPORT_CLIENTS_H_
#define HOLDFAST_TESTS_SUPPORT_CLIENTS_H_

#include "holdfast/options.h"
#include "holdfast/sync/client.h"
#include "support/redis_server.h"

namespace holdfast::testing {

// The command timeout of the fixtures. With many tests at once, a healthy server can miss the
// product's default. A test that waits for the timeout sets its own.
inline constexpr std::chrono::seconds kPatientTimeout{10};

// Replaces the default command timeout of ClientOptions or RedisOptions with kPatientTimeout.
template <class Options = ClientOptions>
Options WithPatience(Options options) {
  if (options.command_timeout == Options().command_timeout) {
    options.command_timeout = kPatientTimeout;
  }
  return options;
}

// Adds a command timeout to a URL that has no query. It overrides that of the options.
std::string UrlWithTimeout(const std::string& url, std::chrono::seconds timeout = kPatientTimeout);

// Returns the URLs of `nodes` with kPatientTimeout, as a value for HOLDFAST_NODES.
std::string PatientUrls(const Nodes& nodes);

// A new client makes its first calls without the servers that connect late, so the fixtures wait
// until all servers grant it locks. Pass kNoWait if some server will not, or to test a first call.
enum ClientStart { kAwaitAllServers, kNoWait };

// A client with the options WithPatience. Aborts the program if they are refused, or on timeout.
BlockingClient NewClient(const ClientOptions& options, ClientStart start = kAwaitAllServers);

// As NewClient, but keeps the product's default command timeout.
BlockingClient NewImpatientClient(const ClientOptions& options,
                                  ClientStart start = kAwaitAllServers);

// A client of `nodes` that calls itself `owner`. It trusts their persistence, so that a test can
// restart a durable server without a quarantine.
BlockingClient NewClient(const Nodes& nodes, const std::string& owner = "alice");

// Waits until exactly `count` nodes grant the client locks. Aborts the program on timeout.
void AwaitNodes(const BlockingClient& client, int count);

// Whether `rival` is refused the lock `name` throughout three default TTLs, which take 30 s.
bool IsRefusedForThreeTtls(const BlockingClient& rival, const std::string& name);

// Whether a new waiter for the lock "a" is sure to queue behind all others. A ticket can be in the
// future, because a client's estimate of the node's clock can be ahead by a round trip.
bool TicketsHavePassed(RedisServer& node);

// How often `node` was asked to run a script.
int ScriptCalls(RedisServer& node);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_CLIENTS_H_

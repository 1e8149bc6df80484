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

// A client with the options WithPatience. Aborts the program when they are refused.
BlockingClient NewClient(const ClientOptions& options);

// As NewClient, but keeps the product's default command timeout.
BlockingClient NewImpatientClient(const ClientOptions& options);

// A client that calls itself `owner`, connected to all of `nodes`.
BlockingClient NewClient(const Nodes& nodes, const std::string& owner = "alice");

// Waits until the client is connected to exactly `count` nodes. Aborts the program on timeout.
void AwaitNodes(const BlockingClient& client, int count);

// Whether a new waiter for the lock "a" is sure to queue behind all others. A ticket can be in the
// future, because a client's estimate of the node's clock can be ahead by a round trip.
bool TicketsHavePassed(RedisServer& node);

// How often `node` was asked to run a script.
int ScriptCalls(RedisServer& node);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_SUPPORT_CLIENTS_H_

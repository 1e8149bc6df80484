// Clients of real servers.
#ifndef HOLDFAST_TESTS_SUPPORT_CLIENTS_H_
#define HOLDFAST_TESTS_SUPPORT_CLIENTS_H_

#include "holdfast/blocking.h"
#include "holdfast/options.h"
#include "support/redis_server.h"

namespace holdfast::testing {

// Aborts the program when the options are refused.
BlockingClient NewClient(const ClientOptions& options);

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

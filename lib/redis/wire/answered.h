// Remembers which addresses have answered this process. If such an address later closes a
// connection in silence, as a proxy does during a failover, a wrong TLS setting is not the cause.
#ifndef HOLDFAST_REDIS_WIRE_ANSWERED_H_
#define HOLDFAST_REDIS_WIRE_ANSWERED_H_

#include "holdfast/endpoint.h"

namespace holdfast::wire {

// An answer counts only for the same host, port and TLS setting. Only the latest 256 addresses are
// kept. Both functions are thread-safe, and take no lock that a fork could leave held.
void RecordAnswerOf(const Endpoint& endpoint);
bool HasAnswered(const Endpoint& endpoint);

}  // namespace holdfast::wire

#endif  // HOLDFAST_REDIS_WIRE_ANSWERED_H_

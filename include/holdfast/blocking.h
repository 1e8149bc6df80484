// Includes BlockingClient and BlockingLock, together with the asynchronous client and Asio. If you
// do not need Asio, include holdfast/sync/client.h instead, which compiles faster.
#ifndef HOLDFAST_BLOCKING_H_
#define HOLDFAST_BLOCKING_H_

#include "holdfast/blocking_redis.h"
#include "holdfast/client.h"
#include "holdfast/sync/client.h"

#endif  // HOLDFAST_BLOCKING_H_

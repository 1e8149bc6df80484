// Includes BlockingRedis, together with the asynchronous Redis client and Asio. If you do not need
// Asio, include holdfast/sync/redis.h instead, which compiles faster.
#ifndef HOLDFAST_BLOCKING_REDIS_H_
#define HOLDFAST_BLOCKING_REDIS_H_

#include "holdfast/redis.h"
#include "holdfast/sync/redis.h"

#endif  // HOLDFAST_BLOCKING_REDIS_H_

// BlockingRedis, together with the asynchronous Redis client and Asio.
// holdfast/sync/redis.h has the declarations, and includes no Asio.
#ifndef HOLDFAST_BLOCKING_REDIS_H_
#define HOLDFAST_BLOCKING_REDIS_H_

#include "holdfast/redis.h"
#include "holdfast/sync/redis.h"

#endif  // HOLDFAST_BLOCKING_REDIS_H_

// BlockingCache, together with the asynchronous cache and Asio.
// holdfast/sync/cache.h has the declarations, and includes no Asio.
#ifndef HOLDFAST_BLOCKING_CACHE_H_
#define HOLDFAST_BLOCKING_CACHE_H_

#include "holdfast/blocking.h"
#include "holdfast/blocking_redis.h"
#include "holdfast/cache.h"
#include "holdfast/sync/cache.h"

#endif  // HOLDFAST_BLOCKING_CACHE_H_

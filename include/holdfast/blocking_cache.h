// Includes BlockingCache, together with the asynchronous cache and Asio. If you do not need Asio,
// include holdfast/sync/cache.h instead, which compiles faster.
#ifndef HOLDFAST_BLOCKING_CACHE_H_
#define HOLDFAST_BLOCKING_CACHE_H_

#include "holdfast/blocking.h"
#include "holdfast/blocking_redis.h"
#include "holdfast/cache.h"
#include "holdfast/sync/cache.h"

#endif  // HOLDFAST_BLOCKING_CACHE_H_

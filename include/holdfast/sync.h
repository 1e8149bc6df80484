// Locks for threads that block: mutexes, semaphores, Atomize, jobs, leader election and
// configuration files. holdfast/sync/cache.h adds the cache and the Redis client.
//
// These headers include nothing of Asio but its version, so they compile quickly, and in the same
// file as Boost.Asio. To compile even faster, include only those that you need.
// holdfast/sync/boost_asio.h adds calls for Boost.Asio, and holdfast/log_observer.h redirects the
// log.
//
// The headers in holdfast/sync compile with -fno-exceptions. If you use that flag, avoid Mutex and
// SharedMutex, because they report errors by throwing exceptions.
#ifndef HOLDFAST_SYNC_H_
#define HOLDFAST_SYNC_H_

#include "holdfast/sync/atomize.h"
#include "holdfast/sync/client.h"
#include "holdfast/sync/config.h"
#include "holdfast/sync/init.h"
#include "holdfast/sync/leader.h"
#include "holdfast/sync/mutex.h"
#include "holdfast/sync/run_once.h"
#include "holdfast/sync/scheduler.h"
#include "holdfast/sync/semaphore.h"
#include "holdfast/sync/shared_mutex.h"

#endif  // HOLDFAST_SYNC_H_

// Includes SharedMutex, together with the asynchronous client and Asio. If you do not need Asio,
// include holdfast/sync/shared_mutex.h instead, which compiles faster.
#ifndef HOLDFAST_SHARED_MUTEX_H_
#define HOLDFAST_SHARED_MUTEX_H_

#include "holdfast/blocking.h"
#include "holdfast/mutex.h"
#include "holdfast/sync/shared_mutex.h"

#endif  // HOLDFAST_SHARED_MUTEX_H_

// Includes Mutex, together with the asynchronous client and Asio. If you do not need Asio, include
// holdfast/sync/mutex.h instead, which compiles faster.
#ifndef HOLDFAST_MUTEX_H_
#define HOLDFAST_MUTEX_H_

#include "holdfast/blocking.h"
#include "holdfast/sync/mutex.h"

#endif  // HOLDFAST_MUTEX_H_

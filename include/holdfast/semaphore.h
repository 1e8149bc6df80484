// Includes Semaphore, together with the asynchronous client and Asio. If you do not need Asio,
// include holdfast/sync/semaphore.h instead, which compiles faster.
#ifndef HOLDFAST_SEMAPHORE_H_
#define HOLDFAST_SEMAPHORE_H_

#include "holdfast/blocking.h"
#include "holdfast/sync/semaphore.h"

#endif  // HOLDFAST_SEMAPHORE_H_

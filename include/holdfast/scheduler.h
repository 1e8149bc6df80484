// Includes Scheduler, together with the asynchronous client and Asio. If you do not need Asio,
// include holdfast/sync/scheduler.h instead, which compiles faster.
#ifndef HOLDFAST_SCHEDULER_H_
#define HOLDFAST_SCHEDULER_H_

#include "holdfast/blocking.h"
#include "holdfast/sync/scheduler.h"

#endif  // HOLDFAST_SCHEDULER_H_

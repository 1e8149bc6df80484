// Includes RunOnce, together with the asynchronous client and Asio. If you do not need Asio,
// include holdfast/sync/run_once.h instead, which compiles faster.
#ifndef HOLDFAST_SCHEDULE_H_
#define HOLDFAST_SCHEDULE_H_

#include "holdfast/atomize.h"
#include "holdfast/blocking.h"
#include "holdfast/sync/run_once.h"

#endif  // HOLDFAST_SCHEDULE_H_

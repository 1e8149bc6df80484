// Includes Atomize, together with the asynchronous client and Asio. If you do not need Asio,
// include holdfast/sync/atomize.h instead, which compiles faster.
#ifndef HOLDFAST_ATOMIZE_H_
#define HOLDFAST_ATOMIZE_H_

#include "holdfast/blocking.h"
#include "holdfast/sync/atomize.h"

#endif  // HOLDFAST_ATOMIZE_H_

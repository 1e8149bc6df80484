// Includes the functions that read configuration files, together with the asynchronous client and
// Asio. If you do not need Asio, include holdfast/sync/config.h instead, which compiles faster.
#ifndef HOLDFAST_CONFIG_H_
#define HOLDFAST_CONFIG_H_

#include "holdfast/atomize.h"
#include "holdfast/sync/config.h"

#endif  // HOLDFAST_CONFIG_H_

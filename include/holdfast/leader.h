// Includes Leader, together with the asynchronous client and Asio. If you do not need Asio, include
// holdfast/sync/leader.h instead, which compiles faster.
#ifndef HOLDFAST_LEADER_H_
#define HOLDFAST_LEADER_H_

#include "holdfast/blocking.h"
#include "holdfast/sync/leader.h"

#endif  // HOLDFAST_LEADER_H_

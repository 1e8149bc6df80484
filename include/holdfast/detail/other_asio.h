// Refuses the Asio that a file includes, if asio_check.h has found that the library was compiled
// with another one. Not for direct use.
#ifndef HOLDFAST_DETAIL_OTHER_ASIO_H_
#define HOLDFAST_DETAIL_OTHER_ASIO_H_

#include "holdfast/detail/asio_check.h"

#if defined(HOLDFAST_OTHER_ASIO)
static_assert(ASIO_VERSION == HOLDFAST_ASIO_VERSION, HOLDFAST_OTHER_ASIO);
#endif

#endif  // HOLDFAST_DETAIL_OTHER_ASIO_H_

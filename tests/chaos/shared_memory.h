// Memory that processes share.
#ifndef HOLDFAST_TESTS_CHAOS_SHARED_MEMORY_H_
#define HOLDFAST_TESTS_CHAOS_SHARED_MEMORY_H_

#include "support/standard.h"

namespace holdfast::testing {

// Maps zeroed memory that forked children share, or the file `fd` if given.
void* MapShared(std::size_t bytes, int fd = -1);

}  // namespace holdfast::testing

#endif  // HOLDFAST_TESTS_CHAOS_SHARED_MEMORY_H_

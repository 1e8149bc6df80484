// Makes the first error under an older C++ standard say what is wrong. Not for direct use.
#ifndef HOLDFAST_DETAIL_STANDARD_H_
#define HOLDFAST_DETAIL_STANDARD_H_

#if __cplusplus <= 201703L
#error "Holdfast needs C++20: compile with -std=c++20, or use the C interface in holdfast/c.h"
#endif

#endif  // HOLDFAST_DETAIL_STANDARD_H_

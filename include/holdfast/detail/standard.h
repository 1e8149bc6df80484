// Makes the first error under an old standard or compiler say what is wrong. Not for direct use.
#ifndef HOLDFAST_DETAIL_STANDARD_H_
#define HOLDFAST_DETAIL_STANDARD_H_

#if __cplusplus <= 201703L
#error "Holdfast needs C++20: compile with -std=c++20, or use the C interface in holdfast/c.h"
#endif

// The library needs the runtime of gcc 16. Some older versions also miscompile `co_await`.
#if defined(__GNUC__) && !defined(__clang__) && __GNUC__ < 16
#error "Holdfast needs gcc 16 or later: upgrade it, or use the C interface in holdfast/c.h"
#endif

#endif  // HOLDFAST_DETAIL_STANDARD_H_

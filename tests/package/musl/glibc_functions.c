// What Debian's static libstdc++ expects of glibc, as far as Bun needs it under musl. Only the
// library that make_root links for Bun has these functions. Holdfast's files do not use it.
#include <stdlib.h>
#include <sys/auxv.h>

// NOLINTBEGIN(bugprone-reserved-identifier, readability-identifier-naming)
char __libc_single_threaded = 0;

// On arm64, libgcc asks for the processor's features.
unsigned long __getauxval(unsigned long type) { return getauxval(type); }

// The destructors of Bun's thread-local variables are not run.
int __cxa_thread_atexit_impl(void) { return 0; }

// Bun throws no exceptions, and uses neither std::random_device nor std::time_put.
void _dl_find_object(void) { abort(); }
void arc4random(void) { abort(); }
void __strftime_l(void) { abort(); }
// NOLINTEND(bugprone-reserved-identifier, readability-identifier-naming)

// With hundreds of locks in flight, their records do not stay in the processor's nearest caches.
#ifndef HOLDFAST_BASE_PREFETCH_H_
#define HOLDFAST_BASE_PREFETCH_H_

#include <cstddef>

namespace holdfast::core {

// Starts to load `object` into the cache, and does not wait for it.
template <class T>
void Prefetch(const T& object) {
  constexpr std::size_t kCacheLine = 64;
  for (std::size_t offset = 0; offset < sizeof(T); offset += kCacheLine) {
    __builtin_prefetch(reinterpret_cast<const char*>(&object) + offset);
  }
  // Without this, gcc takes the function for one that has no effect, and drops its calls.
  asm volatile("");
}

}  // namespace holdfast::core

#endif  // HOLDFAST_BASE_PREFETCH_H_

// Reuse of memory. Not for direct use.
#ifndef HOLDFAST_DETAIL_RECYCLED_H_
#define HOLDFAST_DETAIL_RECYCLED_H_

#include <cstddef>
#include <new>

namespace holdfast::detail {

// Like the global operators, but each thread keeps a limited number of freed blocks for its next
// allocations of that size. This makes the objects cheap that are created for each lock.
void* AllocateRecycled(std::size_t size);
void FreeRecycled(void* memory, std::size_t size) noexcept;

// A base class for objects that are created one at a time.
class Recycled {
 public:
  static void* operator new(std::size_t size) { return AllocateRecycled(size); }
  static void operator delete(void* memory, std::size_t size) noexcept {
    FreeRecycled(memory, size);
  }

  // A user's handler may need more than the usual alignment.
  static void* operator new(std::size_t size, std::align_val_t alignment) {
    return ::operator new(size, alignment);
  }
  static void operator delete(void* memory, std::size_t, std::align_val_t alignment) noexcept {
    ::operator delete(memory, alignment);
  }
};

// The same, for std::allocate_shared.
template <class T>
class RecyclingAllocator {
 public:
  using value_type = T;

  RecyclingAllocator() = default;
  template <class U>
  RecyclingAllocator(const RecyclingAllocator<U>&) {}  // NOLINT(google-explicit-constructor)

  T* allocate(std::size_t count) { return static_cast<T*>(AllocateRecycled(count * sizeof(T))); }
  void deallocate(T* memory, std::size_t count) noexcept {
    FreeRecycled(static_cast<void*>(memory), count * sizeof(T));
  }

  template <class U>
  bool operator==(const RecyclingAllocator<U>&) const {
    return true;
  }
};

}  // namespace holdfast::detail

#endif  // HOLDFAST_DETAIL_RECYCLED_H_

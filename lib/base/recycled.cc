#include "holdfast/detail/recycled.h"

#include <array>
#include <new>

namespace holdfast::detail {
namespace {

// Sanitizers must see when memory is freed, so they switch the reuse off.
#ifdef __has_feature
#if __has_feature(address_sanitizer) || __has_feature(thread_sanitizer)
#define HOLDFAST_SANITIZED
#endif
#elif defined(__SANITIZE_ADDRESS__) || defined(__SANITIZE_THREAD__)
#define HOLDFAST_SANITIZED
#endif
#ifdef HOLDFAST_SANITIZED
constexpr bool kKeeps = false;
#else
constexpr bool kKeeps = true;
#endif

constexpr std::size_t kStep = 64;
constexpr std::size_t kSizes = 16;       // Up to a KiB.
constexpr std::size_t kMostKept = 1024;  // The limit for each size.

struct Block {
  Block* next;
};

struct Shelf {
  Block* first = nullptr;
  std::size_t count = 0;
};

// Trivially destructible, so that the other objects of a thread can still use it when they are
// destroyed.
struct Shelves {
  std::array<Shelf, kSizes> of_size;
  bool closed;
};
thread_local constinit Shelves shelves = {};

struct AtThreadEnd {
  ~AtThreadEnd() {
    shelves.closed = true;
    for (Shelf& shelf : shelves.of_size) {
      while (shelf.first != nullptr) {
        Block* const block = shelf.first;
        shelf.first = block->next;
        ::operator delete(block);
      }
    }
  }
};

// Frees the blocks of this thread when it ends.
void CloseAtThreadEnd() {
  static thread_local const AtThreadEnd at_thread_end;
  static_cast<void>(at_thread_end);
}

std::size_t PlaceOf(std::size_t size) { return (size - 1) / kStep; }

}  // namespace

void* AllocateRecycled(std::size_t size) {
  const std::size_t place = PlaceOf(size);
  if (!kKeeps || place >= kSizes) return ::operator new(size);
  Shelf& shelf = shelves.of_size[place];
  if (shelf.first == nullptr) return ::operator new((place + 1) * kStep);
  --shelf.count;
  Block* const block = shelf.first;
  shelf.first = block->next;
  return block;
}

void FreeRecycled(void* memory, std::size_t size) noexcept {
  const std::size_t place = PlaceOf(size);
  if (!kKeeps || place >= kSizes || shelves.closed) return ::operator delete(memory);
  Shelf& shelf = shelves.of_size[place];
  if (shelf.count == kMostKept) return ::operator delete(memory);
  if (shelf.count == 0) CloseAtThreadEnd();
  ++shelf.count;
  shelf.first = new (memory) Block{shelf.first};
}

}  // namespace holdfast::detail

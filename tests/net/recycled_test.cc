// Memory that each thread uses again.
#include "holdfast/detail/recycled.h"

#include "net/suite.h"

namespace holdfast::detail::recycled_test {
namespace {

constexpr std::size_t kSizes[] = {1, 63, 64, 65, 300, 1023, 1024, 1025, 5000};

TEST(RecycledTest, EachHasItsOwnMemory) {
  std::vector<std::pair<void*, std::size_t>> taken;
  for (int round = 0; round < 3; ++round) {
    std::set<void*> places;
    for (int i = 0; i < 2'000; ++i) {
      const std::size_t size = kSizes[i % std::size(kSizes)];
      taken.emplace_back(AllocateRecycled(size), size);
      std::memset(taken.back().first, i, size);
      EXPECT_TRUE(places.insert(taken.back().first).second);
    }
    for (const auto& [memory, size] : taken) FreeRecycled(memory, size);
    taken.clear();
  }
}

TEST(RecycledTest, WhatOneThreadTookAnotherMayFreeAndBothMayEnd) {
  std::vector<void*> taken;
  std::thread([&] {
    for (int i = 0; i < 2'000; ++i) taken.push_back(AllocateRecycled(100));
    FreeRecycled(taken.back(), 100);
    taken.pop_back();
  }).join();
  std::thread([&] {
    for (void* memory : taken) FreeRecycled(memory, 100);
    FreeRecycled(AllocateRecycled(100), 100);
  }).join();
}

TEST(RecycledTest, AlignmentIsKept) {
  struct alignas(256) Aligned : Recycled {
    char bytes[256];
  };
  for (int i = 0; i < 10; ++i) {
    const auto made = std::make_unique<Aligned>();
    EXPECT_EQ(reinterpret_cast<std::uintptr_t>(made.get()) % 256, 0U);
  }
}

// The last lock of a thread may go when its thread-local objects do.
TEST(RecycledTest, IsThereWhileAThreadEnds) {
  struct Late {
    ~Late() {
      if (memory != nullptr) FreeRecycled(memory, 100);
      FreeRecycled(AllocateRecycled(100), 100);
    }
    void* memory = nullptr;
  };
  std::thread([] {
    static thread_local Late late;  // Ends after what is made later.
    late.memory = AllocateRecycled(100);
    FreeRecycled(AllocateRecycled(100), 100);
  }).join();
}

}  // namespace
}  // namespace holdfast::detail::recycled_test

// What a free lock costs in allocations, from the call to the handler, on real servers.
#include "server/suite.h"

namespace {

// Only allocations on the loop's thread count.
thread_local std::size_t allocations = 0;

// As malloc(): for no more than the usual alignment.
void* Allocate(std::size_t size) noexcept {
  ++allocations;
  return std::malloc(size);
}

}  // namespace

// The static analyzer would follow `new` into malloc(), and then report each `delete` as a
// mismatch.
#ifndef __clang_analyzer__
void* operator new(std::size_t size) {
  if (void* memory = Allocate(size)) return memory;
  throw std::bad_alloc();
}
// A sanitizer supplies its own nothrow operator new, which would bypass the replacement above.
void* operator new(std::size_t size, const std::nothrow_t&) noexcept { return Allocate(size); }
void* operator new(std::size_t size, std::align_val_t alignment) {
  ++allocations;
  void* memory = nullptr;
  if (posix_memalign(&memory, static_cast<std::size_t>(alignment), size) == 0) return memory;
  throw std::bad_alloc();
}
void operator delete(void* memory, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t, std::align_val_t) noexcept { std::free(memory); }
void operator delete(void* memory) noexcept { std::free(memory); }
void operator delete(void* memory, std::size_t) noexcept { std::free(memory); }
#endif

// Asio allocates through this function.
extern "C" void* aligned_alloc(std::size_t alignment, std::size_t size) noexcept {
  EXPECT_LE(alignment, alignof(std::max_align_t));
  return Allocate(size);
}

namespace holdfast::testing::allocation_test {
namespace {

// Acquires and releases, so many locks at a time, each name again and again.
class Pairs {
 public:
  explicit Pairs(const std::vector<std::string>& urls)
      : client_(Client::Create(io_.get_executor(), {.nodes = urls})) {
    EXPECT_TRUE(client_.ok()) << client_.status();
  }

  // Returns the allocations per pair after a warm-up. Rounds live until the last node has answered,
  // so a node that lags on a busy machine causes one-off growth. The result is therefore the
  // minimum of up to 200 periods. An allocation in each pair would show in all of them.
  double AllocationsOfEach(int in_flight, double expected) {
    locks_.resize(static_cast<std::size_t>(in_flight));
    for (int i = 0; i < in_flight; ++i) names_.push_back("a-name-" + std::to_string(i));
    Run(20 * in_flight);
    constexpr int kPairs = 400;
    std::size_t least = std::numeric_limits<std::size_t>::max();
    for (int i = 0; i < 200 && static_cast<double>(least) > expected * kPairs; ++i) {
      const std::size_t before = allocations;
      Run(kPairs);
      least = std::min(least, allocations - before);
    }
    return static_cast<double>(least) / kPairs;
  }

 private:
  void Run(int pairs) {
    to_start_ = to_finish_ = pairs;
    for (std::size_t i = 0; i < locks_.size(); ++i) Start(i);
    io_.restart();
    io_.run();
  }

  void Start(std::size_t i) {
    if (to_start_ == 0) return;
    --to_start_;
    client_->Acquire(names_[i], {}, [this, i](absl::StatusOr<Lock> lock) {
      // A matcher would allocate, too.
      if (!lock.ok()) return Fail(lock.status());
      locks_[i].emplace(*std::move(lock)).Release([this, i](const absl::Status& status) {
        if (!status.ok()) return Fail(status);
        if (--to_finish_ == 0) return io_.stop();
        Start(i);
      });
    });
  }

  void Fail(const absl::Status& status) {
    ADD_FAILURE() << status;
    io_.stop();
  }

  asio::io_context io_{1};
  absl::StatusOr<Client> client_;
  std::vector<std::string> names_;
  std::vector<std::optional<Lock>> locks_;
  int to_start_ = 0;
  int to_finish_ = 0;
};

#if defined(__SANITIZE_ADDRESS__)
// Where memory is not used again (lib/base/recycled.cc): the lock, two operations, and what the
// loop needs itself.
constexpr double kMost = 4;
#else
constexpr double kMost = 0.5;
#endif

class AllocationTest : public ::testing::TestWithParam<int> {};

TEST_P(AllocationTest, AcquireAndReleaseTakeNoneOnceThereIsRoom) {
  Nodes nodes(3);
  Pairs pairs(nodes.urls());
  const double allocated = pairs.AllocationsOfEach(GetParam(), kMost);
  const std::size_t before = allocations;
  const auto one = std::make_unique<std::string>(100, 'x');
  EXPECT_GE(allocations - before, 2U) << "counted at all";
  EXPECT_LE(allocated, kMost);
}

INSTANTIATE_TEST_SUITE_P(InFlight, AllocationTest, ::testing::Values(1, 64, 256));

}  // namespace
}  // namespace holdfast::testing::allocation_test

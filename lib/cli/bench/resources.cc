#include "cli/bench/resources.h"

#include <sys/mman.h>
#include <sys/resource.h>

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <filesystem>
#include <iterator>
#include <new>
#include <system_error>
#include <utility>

#include "absl/strings/str_cat.h"
#include "cli/common/process.h"
#include "holdfast/detail/checked_mutex.h"

namespace holdfast::cli {
namespace {

// Less than the 64 MiB of an arena of malloc, so that a single thread cannot take all of it.
constexpr std::size_t kReserveBytes = std::size_t{32} << 20U;

detail::CheckedMutex reserve_mutex;
void* reserve_pages ABSL_GUARDED_BY(reserve_mutex) = MAP_FAILED;
std::atomic<bool> reserve_was_needed = false;

// Each thread gets a second try, because another thread may have freed the reserve meanwhile.
void OnFailedAllocation() {
  thread_local bool retried = false;
  if (std::exchange(retried, true)) throw std::bad_alloc();
  RecordLackOfMemory();
}

rlim_t OpenDescriptors() {
  std::error_code ignored;
  return static_cast<rlim_t>(
      std::distance(std::filesystem::directory_iterator("/proc/self/fd", ignored), {}));
}

}  // namespace

absl::Status ReserveDescriptors(int connections, int threads, std::size_t nodes) {
  // A client has an epoll set, a timer, and for each node a connection and a subscription. A thread
  // has an epoll set, a timer and an eventfd. The rest is for name lookups and files.
  const rlim_t needed = OpenDescriptors() + static_cast<rlim_t>(connections) * (2 + 2 * nodes) +
                        static_cast<rlim_t>(threads) * 3 + 16;
  rlimit limit{};
  getrlimit(RLIMIT_NOFILE, &limit);
  if (needed > limit.rlim_max) {
    return absl::ResourceExhaustedError(absl::StrCat(
        "too many open files: the benchmark needs ", needed, ", and the limit is ", limit.rlim_max,
        "; use fewer --clients or --connections, or raise the limit (ulimit -n)"));
  }
  limit.rlim_cur = std::max(limit.rlim_cur, std::min(2 * needed, limit.rlim_max));
  if (setrlimit(RLIMIT_NOFILE, &limit) == 0) return absl::OkStatus();
  return SystemError("cannot raise the limit on open files");
}

void ReserveMemory() {
  const detail::MutexLock lock(reserve_mutex);
  reserve_pages =
      mmap(nullptr, kReserveBytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0);
  reserve_was_needed = reserve_pages == MAP_FAILED;
  std::set_new_handler(OnFailedAllocation);
}

void RecordLackOfMemory() {
  const detail::MutexLock lock(reserve_mutex);
  if (reserve_pages != MAP_FAILED) munmap(std::exchange(reserve_pages, MAP_FAILED), kReserveBytes);
  reserve_was_needed = true;
}

absl::Status CheckMemory() {
  if (!reserve_was_needed) return absl::OkStatus();
  return absl::ResourceExhaustedError(
      "out of memory; use fewer --clients or --threads, or raise the limit (ulimit -v)");
}

}  // namespace holdfast::cli
